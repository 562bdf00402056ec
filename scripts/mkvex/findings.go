package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// frame is a step from a vulnerable symbol to a main function. Package and Function are empty if
// govulncheck found only the module, Function if it found only the package.
type frame struct {
	Module   string `json:"module"`
	Version  string `json:"version"`
	Package  string `json:"package"`
	Receiver string `json:"receiver"`
	Function string `json:"function"`
}

// message is one value of govulncheck's JSON output.
type message struct {
	OSV *struct {
		ID      string   `json:"id"`
		Aliases []string `json:"aliases"`
		Summary string   `json:"summary"`
	} `json:"osv"`
	Finding *struct {
		OSV   string  `json:"osv"`
		Fixed string  `json:"fixed_version"`
		Trace []frame `json:"trace"`
	} `json:"finding"`
}

// finding is an advisory that applies to the version of a component.
type finding struct {
	ID, Summary, Component, Fixed string
	Aliases                       []string
	Trace                         []frame // the deepest
}

// readFindings reads what one or more runs of govulncheck printed, one finding for each advisory
// and component.
func readFindings(r io.Reader) ([]finding, error) {
	found := map[string]finding{}
	about := map[string]finding{}
	for dec := json.NewDecoder(r); ; {
		var m message
		err := dec.Decode(&m)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		if o := m.OSV; o != nil {
			about[o.ID] = finding{ID: o.ID, Summary: o.Summary, Aliases: o.Aliases}
		}
		if f := m.Finding; f != nil && len(f.Trace) > 0 {
			next := finding{ID: f.OSV, Component: purl(f.Trace[0]), Fixed: f.Fixed, Trace: f.Trace}
			key := next.ID + " " + next.Component
			if known, ok := found[key]; !ok || next.depth() > known.depth() {
				found[key] = next
			}
		}
	}
	for key, f := range found {
		f.Summary, f.Aliases = about[f.ID].Summary, about[f.ID].Aliases
		found[key] = f
	}
	return slices.SortedFunc(maps.Values(found), func(a, b finding) int {
		return cmp.Or(strings.Compare(a.Component, b.Component), strings.Compare(a.ID, b.ID))
	}), nil
}

// purl returns the package URL of a frame's module, as mksbom writes it.
func purl(f frame) string {
	version := f.Version
	if f.Module == "stdlib" {
		version = strings.TrimPrefix(version, "v")
	}
	return "pkg:golang/" + f.Module + "@" + strings.ReplaceAll(version, "+", "%2B")
}

// depth returns 0 if the program contains only the module, 1 if it contains the package, and 2 if
// it calls the vulnerable function.
func (f finding) depth() int {
	switch last := f.Trace[0]; {
	case last.Function != "":
		return 2
	case last.Package != "":
		return 1
	}
	return 0
}

// unexplained returns the findings in components of the SBOM that have no statement.
func unexplained(found []finding, b bill, statements []statement) []finding {
	return slices.DeleteFunc(found, func(f finding) bool {
		return !b.has(f.Component) || slices.ContainsFunc(statements, func(s statement) bool {
			return s.about(append([]string{f.ID}, f.Aliases...), f.Component)
		})
	})
}

// String returns what a maintainer needs to upgrade or to write a statement.
func (f finding) String() string {
	use := "the vulnerable package is not in the program"
	switch f.depth() {
	case 1:
		use = "the vulnerable package is in the program"
	case 2:
		var calls []string
		for _, step := range slices.Backward(f.Trace) {
			name := step.Package + "." + step.Function
			if step.Receiver != "" {
				name = step.Package + "." + step.Receiver + "." + step.Function
			}
			calls = append(calls, name)
		}
		use = "called: " + strings.Join(calls, " > ")
	}
	return fmt.Sprintf("%s %s\n  %s\n  fixed in %s; %s\n  https://pkg.go.dev/vuln/%s",
		f.ID, f.Component, f.Summary, cmp.Or(f.Fixed, "no version"), use, f.ID)
}
