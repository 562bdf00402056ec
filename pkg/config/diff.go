package config

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/apis/names"
)

// Values of Field.Change: when a new value of a setting takes effect.
const (
	Live    = "live"
	Restart = "restart"
	Never   = "never"
)

// Change is a setting whose value differs between two configurations.
type Change struct {
	Setting     string `json:"setting"`
	Old         string `json:"old"` // secrets redacted, lists separated as in the environment
	New         string `json:"new"`
	TakesEffect string `json:"change"` // live, restart or never
	Scope       string `json:"scope"`
	Origin      string `json:"origin"` // of the new value
}

// Diff returns the differences between two completed configurations, in the order of the struct.
// Values that Complete computed on both sides are left out: the user did not change them. A setting
// also differs if only one side is explicit.
func Diff(old Config, was Origins, now Config, origins Origins) []Change {
	var changes []Change
	for _, f := range fields {
		isSame := slices.Equal(f.plain(old), f.plain(now)) && f.isExplicit(old) == f.isExplicit(now)
		isComputed := was[f.Path].Computed && origins[f.Path].Computed
		if isSame || isComputed {
			continue
		}
		changes = append(changes, Change{
			Setting: f.Path, Old: f.text(old), New: f.text(now),
			TakesEffect: f.takesEffect(old, now), Scope: f.Scope, Origin: origins[f.Path].String(),
		})
	}
	return changes
}

// takesEffect returns when a new value takes effect. kube-proxy cannot stop while the process runs.
func (f Field) takesEffect(old, now Config) string {
	if f.Path == "components.disable" && old.Disabled(names.KubeProxy) != now.Disabled(names.KubeProxy) {
		return Restart
	}
	return f.Change
}

// Settings returns the paths of the changed settings.
func Settings(changes []Change) []string {
	paths := make([]string, len(changes))
	for i, c := range changes {
		paths[i] = c.Setting
	}
	return paths
}

// Merge returns the configuration with the values of these settings from another one.
func (c Config) Merge(from Config, paths []string) Config {
	for _, f := range fields {
		if slices.Contains(paths, f.Path) {
			f.value(&c).Set(f.value(&from)) // lists are shared, and read-only
			f.setExplicit(&c, f.isExplicit(from))
		}
	}
	return c
}

// text returns the value on one line, without secrets.
func (f Field) text(c Config) string {
	separator := ","
	if f.Commas {
		separator = " "
	}
	return strings.Join(f.Strings(c), separator)
}
