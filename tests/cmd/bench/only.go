package main

import (
	"fmt"
	"slices"
	"strings"
)

const (
	compared   = "kelp-sqlite,kelp-etcd,separate"
	allSystems = "outages,standby,floating,disk-wear," + compared + ",slow-disk,reboot,cluster"
	allSteps   = "idle,writes,gateway,pods,restart,volumes,snapshot"
)

// selected returns the options with the steps in -only moved to -steps. Unless it also has one of the
// compared systems, they run on kelp with SQLite.
func (o options) selected() (options, error) {
	in := func(list string) func(string) bool {
		return func(name string) bool { return slices.Contains(strings.Split(list, ","), name) }
	}
	var systems, steps []string
	for name := range strings.SplitSeq(o.systems, ",") {
		switch {
		case in(allSystems)(name):
			systems = append(systems, name)
		case in(allSteps)(name):
			steps = append(steps, name)
		default:
			return o, fmt.Errorf("unknown part %q: use some of %s,%s", name, allSystems, allSteps)
		}
	}
	if len(steps) == 0 {
		return o, nil
	}
	if slices.Contains(steps, "restart") {
		steps = append(steps, "pods") // it is a restart with these pods
	}
	if !slices.ContainsFunc(systems, in(compared)) {
		systems = append(systems, "kelp-sqlite")
	}
	o.systems, o.steps = strings.Join(systems, ","), strings.Join(steps, ",")
	return o, nil
}
