package main

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// release is one version of a module.
type release struct{ path, version string }

// program is the name of a program file, and the modules from which it was built.
type program struct {
	name string
	info *debug.BuildInfo
}

// shipped is a release, and the names of the programs that contain it.
type shipped struct {
	release
	programs []string
}

// shippedIn returns the modules of the programs, sorted by path. It omits kelp's own modules, and the modules
// that go.mod replaces: these are the staging modules of Kubernetes, whose version must be that of
// k8s.io/kubernetes.
func shippedIn(programs []program) []shipped {
	replaced := map[string]bool{}
	users := map[release][]string{}
	for _, p := range programs {
		for _, m := range append([]*debug.Module{&p.info.Main}, p.info.Deps...) {
			if m.Replace != nil {
				replaced[m.Path] = true
			}
			if m.Sum != "" {
				r := release{m.Path, m.Version}
				users[r] = append(users[r], p.name)
			}
		}
	}
	var modules []shipped
	for r, names := range users {
		if !replaced[r.path] {
			modules = append(modules, shipped{release: r, programs: names})
		}
	}
	slices.SortFunc(modules, func(a, b shipped) int {
		return cmp.Or(strings.Compare(a.path, b.path), semver.Compare(a.version, b.version))
	})
	return modules
}

// newestPatch returns the highest release with the major and minor version of current, or "" if no such
// release is newer than current. It ignores pre-releases.
func newestPatch(current string, versions []string) string {
	newest := current
	for _, v := range versions {
		isPatch := semver.MajorMinor(v) == semver.MajorMinor(current) && semver.Prerelease(v) == ""
		if isPatch && semver.Compare(v, newest) > 0 {
			newest = v
		}
	}
	if newest == current {
		return ""
	}
	return newest
}

// parseHeld returns the reasons in held.txt, by release.
func parseHeld(text string) (map[release]string, error) {
	held := map[release]string{}
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if len(fields) < 3 || !semver.IsValid(fields[1]) {
			return nil, fmt.Errorf("read held.txt: the line %q must have a module, a version and a reason", strings.TrimSpace(line))
		}
		held[release{fields[0], fields[1]}] = strings.Join(fields[2:], " ")
	}
	return held, nil
}
