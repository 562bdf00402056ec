package main

import (
	"fmt"
	"slices"
	"strings"
)

const (
	compared   = "kelp-sqlite,kelp-etcd,separate"
	allSystems = "outages,outages-precise,standby,history,history-file,floating,disk-wear,slow-disk,kelp-etcd,separate," + releaseParts + "," + targetParts
	allSteps   = releaseSteps + ",gateway,restart,volumes,snapshot"
	// The page of benchmarks has a section for each of the two comparisons.
	separateParts = compared + ",floating,disk-wear,slow-disk"
	releaseParts  = "kelp-sqlite,release,kelp-crun,reboot,release-reboot,cluster,release-cluster"
	releaseSteps  = "idle,busy,writes,pods"
)

// selected returns the options with the steps in -only moved to -steps. Unless it also has one of the
// compared systems, they run on kelp with SQLite.
func (o options) selected() (options, error) {
	in := func(list string) func(string) bool {
		return func(name string) bool { return slices.Contains(strings.Split(list, ","), name) }
	}
	var systems, steps []string
	only := strings.Replace(o.systems, "against-release", releaseParts+","+releaseSteps, 1)
	only = strings.Replace(only, "targets", targetParts, 1)
	for name := range strings.SplitSeq(only, ",") {
		switch {
		case in(allSystems)(name):
			systems = append(systems, name)
		case in(allSteps)(name):
			steps = append(steps, name)
		default:
			return o, fmt.Errorf("unknown part %q: use some of targets,against-release,%s,%s", name, allSystems, allSteps)
		}
	}
	if len(steps) == 0 {
		o.systems = only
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

func isReleasePart(name string) bool { return slices.Contains(strings.Split(releaseParts, ","), name) }

// has reports whether these parts were measured with these steps.
func (r Report) has(parts, steps string) bool {
	measured := slices.Concat(r.Finished, strings.Split(r.Steps, ","))
	missing := func(name string) bool { return !slices.Contains(measured, name) }
	return !slices.ContainsFunc(strings.Split(parts+","+steps, ","), missing)
}
