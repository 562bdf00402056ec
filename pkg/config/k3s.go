package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/apis/names"
)

// k3sSetting is a setting of k3s that is not a setting of kelp.
type k3sSetting struct {
	// isSwitch is whether the value is true or false.
	isSwitch bool
	// apply changes the configuration to the same effect. It returns a notice for the user about
	// what kelp does instead, or an error if kelp cannot do it.
	apply func(c *Config, values []string) (path, notice string, err error)
}

// ignored is for a setting that changes nothing in kelp.
func ignored(why string) k3sSetting {
	return k3sSetting{apply: func(*Config, []string) (string, string, error) { return "", why, nil }}
}

// needless is for a switch that changes nothing in kelp.
func needless(why string) k3sSetting {
	s := ignored(why)
	s.isSwitch = true
	return s
}

// unsupported is for a switch that kelp cannot turn on.
func unsupported(advice string) k3sSetting { return onlyWhen("false", advice) }

// onlyWhen is for a switch that has one value in kelp.
func onlyWhen(value, advice string) k3sSetting {
	s := accepts(advice, value)
	s.isSwitch = true
	return s
}

// accepts is for a setting that has fixed values in kelp.
func accepts(advice string, values ...string) k3sSetting {
	return k3sSetting{apply: func(_ *Config, given []string) (string, string, error) {
		if slices.Contains(values, strings.Join(given, ",")) {
			return "", "kelp always behaves like this", nil
		}
		return "", "", errors.New(advice)
	}}
}

// disables is for a switch that disables a component.
func disables(component string) k3sSetting {
	return k3sSetting{isSwitch: true, apply: func(c *Config, values []string) (string, string, error) {
		if values[0] == "false" {
			return "", "this is the default", nil
		}
		if !c.Disabled(component) {
			c.Components.Disable = append(slices.Clone(c.Components.Disable), component)
		}
		return "components.disable", "read as disable: " + component, nil
	}}
}

// kubeletArgument is for a setting that the kubelet has as an argument.
func kubeletArgument(name string) k3sSetting {
	return k3sSetting{apply: func(c *Config, values []string) (string, string, error) {
		c.Args.Kubelet = append(slices.Clone(c.Args.Kubelet), name+"="+strings.Join(values, ","))
		return "args.kubelet", "read as kubelet-arg: " + name, nil
	}}
}

// replaces is for a setting with another name in kelp.
func replaces(flag string) k3sSetting {
	return k3sSetting{apply: func(c *Config, values []string) (string, string, error) {
		f, _ := FieldByFlag(flag) // a test checks that it exists
		if f.List {
			values = append(f.plain(*c), values...)
		}
		v, err := f.parseAll(values)
		if err != nil {
			return "", "", err
		}
		f.value(c).Set(v)
		return f.Path, "read as " + flag, nil
	}}
}

// k3sDisabled are values of the setting disable in k3s and RKE2 that kelp does not have.
var k3sDisabled = map[string]struct {
	component string // of kelp that is disabled instead, or "" if there is none
	notice    string
}{
	"traefik":             {names.Gateway, readAsGateway},
	"rke2-traefik":        {names.Gateway, readAsGateway},
	"rke2-ingress-nginx":  {names.Gateway, readAsGateway},
	"rke2-coredns":        {"coredns", "read as coredns"},
	"rke2-metrics-server": {"metrics-server", "read as metrics-server"},
	"traefik-crd":         {"", "kelp does not include Traefik"},
	"rke2-traefik-crd":    {"", "kelp does not include Traefik"},
	"gateway-api-crd":     {"", "kelp has its own definitions of the Gateway API; to remove them, disable gateway-api"},
	"ccm":                 {"", "kelp does not include a cloud controller manager"},
	"flannel":             {"", flannelStays},
	"rolebindings":        {"", "kelp does not include this component"},
}

const (
	readAsGateway = "read as gateway, which serves Ingresses in kelp"
	flannelStays  = "this has no effect, as in k3s: kelp runs its own pod network unless flannel-backend is none; use that value with another CNI plugin"
)

// K3sFlags returns the names of the settings of k3s that kelp server accepts although it does not
// have them, and whether each is a switch.
func K3sFlags() map[string]bool {
	flags := map[string]bool{}
	for name, s := range k3sSettings {
		if Advice(name) == "" {
			flags[name] = s.isSwitch
		}
	}
	return flags
}

// k3sPrefix starts the keys of settings of k3s in Origins.
const k3sPrefix = "k3s:"

// isK3s records a setting of k3s. It returns false if k3s does not have it, or if kelp has it, too.
func (o Origins) isK3s(name string, values []string, from Origin) bool {
	if _, known := k3sSettings[name]; !known {
		return false
	}
	from.K3s = strings.Join(values, "\n")
	o[k3sPrefix+name] = from
	return true
}

// applyK3s applies the settings of k3s that the sources contain, after those of kelp.
func (o Origins) applyK3s(cfg *Config) error {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(o)) {
		name, is := strings.CutPrefix(key, k3sPrefix)
		from := o[key]
		if !is {
			continue
		}
		s, values := k3sSettings[name], strings.Split(from.K3s, "\n")
		if s.isSwitch {
			on, err := parseBool(from.K3s)
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %s: %w", from, name, err))
				continue
			}
			values = []string{strconv.FormatBool(on)}
		}
		path, notice, err := s.apply(cfg, values)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %s: %w", from, name, err))
			continue
		}
		if _, set := o[path]; path != "" && !set {
			o[path] = Origin{File: from.File, Line: from.Line, Env: from.Env, Flag: from.Flag}
		}
		from.Notice = fmt.Sprintf("%s: %s", name, notice)
		o[key] = from
	}
	o.renameDisabled(cfg)
	return errors.Join(errs...)
}

// renameDisabled replaces components of k3s and RKE2 to disable by those of kelp.
func (o Origins) renameDisabled(cfg *Config) {
	const disable = "components.disable"
	var list []string
	for _, name := range cfg.Components.Disable {
		if theirs, known := k3sDisabled[name]; known {
			from := o[disable]
			from.Notice = fmt.Sprintf("disable: %s: %s", name, theirs.notice)
			o[k3sPrefix+"disable="+name] = from
			name = theirs.component
		}
		if name != "" && !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	if len(cfg.Components.Disable) > 0 && len(list) == 0 {
		delete(o, disable) // other machines of the cluster may disable some
	}
	cfg.Components.Disable = list
}

// Notices returns a line for each setting of k3s that kelp ignores or reads as another one.
func (o Origins) Notices() []string {
	var notices []string
	for _, key := range slices.Sorted(maps.Keys(o)) {
		if from := o[key]; from.Notice != "" {
			notices = append(notices, from.String()+": "+from.Notice)
		}
	}
	return notices
}
