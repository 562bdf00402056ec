package config

import (
	"maps"
	"slices"
)

// Explicit reports which settings a person has set for the cluster, also to the value of the default.
type Explicit struct {
	Volumes   bool // snapshots.volumes
	KeepDaily bool // snapshots.keepDaily
	Retain    bool // snapshots.retain
}

// Explicit returns which settings a person has set, on this machine or for the cluster.
func (c Config) Explicit() Explicit {
	standard := Default().Snapshots
	return Explicit{
		Volumes:   c.Repeated.Volumes || c.Snapshots.Volumes != standard.Volumes,
		KeepDaily: c.Repeated.KeepDaily || c.Snapshots.KeepDaily != standard.KeepDaily,
		Retain:    c.Repeated.Retain || c.Snapshots.Retain != standard.Retain,
	}
}

// field returns the field for a setting, or nil if it does not matter who chose its value.
func (e *Explicit) field(path string) *bool {
	switch path {
	case "snapshots.volumes":
		return &e.Volumes
	case "snapshots.keepDaily":
		return &e.KeepDaily
	case "snapshots.retain":
		return &e.Retain
	}
	return nil
}

// explicitKey is the entry of the cluster's settings that lists the paths of the explicit ones. Format 7 and
// older formats lack it, and store each default like a choice.
const explicitKey = "explicit"

// formerDefaults are the defaults that cluster settings had in earlier releases.
var formerDefaults = map[string][]string{
	"volumes.keepDeleted": {"24h"}, "snapshots.volumes": {"false"}, "snapshots.keepDaily": {"0"},
}

// isTracked reports whether Explicit has a field for the setting.
func (f Field) isTracked() bool { return new(Explicit).field(f.Path) != nil }

func (f Field) isExplicit(c Config) bool {
	explicit := c.Explicit()
	return f.isTracked() && *explicit.field(f.Path)
}

// setExplicit records whether a person has chosen the value that the configuration contains.
func (f Field) setExplicit(c *Config, explicit bool) {
	if f.isTracked() {
		*c.Repeated.field(f.Path) = explicit && slices.Equal(f.plain(*c), f.plain(Default()))
	}
}

// isStoredOnlyIfExplicit reports whether the cluster's settings leave out the default. Each version then uses
// its own default, so a machine that is not upgraded yet keeps its behavior.
func (f Field) isStoredOnlyIfExplicit() bool { return f.isTracked() && formerDefaults[f.Path] != nil }

// inCluster returns the value of a setting in a cluster, and whether a person has chosen it. A former default
// gives way to the current one, unless the cluster lists it as explicit or the machine sets it.
func (f Field) inCluster(values map[string][]string, own Config) (texts []string, explicit bool) {
	texts, found := values[f.Path]
	if !f.isTracked() {
		return texts, false
	}
	standard := f.plain(Default())
	if !found {
		return standard, false
	}
	unchosen := standard
	if f.isStoredOnlyIfExplicit() {
		unchosen = formerDefaults[f.Path]
	}
	isSetHere := f.isExplicit(own) && slices.Equal(texts, f.plain(own))
	if isSetHere || slices.Contains(values[explicitKey], f.Path) || !slices.Equal(texts, unchosen) {
		return texts, true
	}
	return standard, false
}

// CopyClusterSetting copies a setting between two sets of cluster settings, with the record whether it is
// explicit. If the source lacks it, the target keeps its value, unless the lack stands for the default.
func (f Field) CopyClusterSetting(to, from map[string][]string) {
	if texts, found := from[f.Path]; found {
		to[f.Path] = texts
	} else if f.isStoredOnlyIfExplicit() {
		delete(to, f.Path)
	}
	listExplicit(to, f.Path, slices.Contains(from[explicitKey], f.Path))
}

// ChangeClusterSettings returns cluster settings with the changes of a person. An empty value unsets a setting.
func ChangeClusterSettings(values, changes map[string][]string) map[string][]string {
	next := maps.Collect(maps.All(values))
	for _, f := range fields {
		texts, changed := changes[f.Path]
		if !changed {
			continue
		}
		next[f.Path] = texts
		isUnset := len(texts) == 0 && f.isStoredOnlyIfExplicit()
		if isUnset {
			delete(next, f.Path)
		}
		listExplicit(next, f.Path, f.isTracked() && !isUnset)
	}
	return next
}

// ConfirmClusterSettings lists a former default in the cluster's settings as explicit if a machine sets it.
// It reports whether it has changed them.
func ConfirmClusterSettings(cluster, machine map[string][]string) (changed bool) {
	for _, path := range machine[explicitKey] {
		former, hasChanged := formerDefaults[path]
		bothUseIt := hasChanged && slices.Equal(cluster[path], former) && slices.Equal(machine[path], former)
		if bothUseIt && !slices.Contains(cluster[explicitKey], path) {
			listExplicit(cluster, path, true)
			changed = true
		}
	}
	return changed
}

func listExplicit(values map[string][]string, path string, explicit bool) {
	paths := slices.DeleteFunc(slices.Clone(values[explicitKey]), func(listed string) bool { return listed == path })
	if explicit {
		paths = append(paths, path)
	}
	slices.Sort(paths)
	values[explicitKey] = paths
	if len(paths) == 0 {
		delete(values, explicitKey)
	}
}
