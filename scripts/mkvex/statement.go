package main

import (
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

//go:embed statements.yaml
var source []byte

// statement is an entry of statements.yaml, which explains the fields.
type statement struct {
	Advisory      string   `json:"advisory"`
	Aliases       []string `json:"aliases"`
	Component     string   `json:"component"`
	Status        string   `json:"status"`
	Justification string   `json:"justification"`
	Reason        string   `json:"reason"`
}

// The vocabulary of OpenVEX 0.2.0.
const (
	notAffected = "not_affected"
	affected    = "affected"
)

var justifications = []string{
	"component_not_present",
	"vulnerable_code_not_present",
	"vulnerable_code_not_in_execute_path",
	"vulnerable_code_cannot_be_controlled_by_adversary",
	"inline_mitigations_already_exist",
}

// load parses statements and returns an error that names each invalid one.
func load(data []byte) ([]statement, error) {
	var statements []statement
	if err := yaml.UnmarshalStrict(data, &statements); err != nil {
		return nil, fmt.Errorf("parse statements: %w", err)
	}
	var errs []error
	for _, s := range statements {
		if err := s.validate(); err != nil {
			errs = append(errs, fmt.Errorf("statement on %s in %s: %w", s.Advisory, s.Component, err))
		}
	}
	return statements, errors.Join(errs...)
}

func (s statement) validate() error {
	switch {
	case s.Advisory == "":
		return errors.New("advisory is missing")
	case !strings.HasPrefix(s.Component, "pkg:") || !strings.Contains(s.Component, "@"):
		return errors.New("component must be a package URL with a version")
	case s.Reason == "":
		return errors.New("reason is missing")
	case s.Status == notAffected && !slices.Contains(justifications, s.Justification):
		return fmt.Errorf("justification %q is unknown: want one of %s", s.Justification, strings.Join(justifications, ", "))
	case s.Status == affected && s.Justification != "":
		return errors.New("a component that is affected has no justification")
	case s.Status != notAffected && s.Status != affected:
		return fmt.Errorf("status %q is unknown: want %s or %s", s.Status, notAffected, affected)
	}
	return nil
}

// ofBuildMachine reports whether the machine that builds kelp decides the version of the component:
// a Debian package, or Go's standard library.
func (s statement) ofBuildMachine() bool {
	return strings.HasPrefix(s.Component, "pkg:deb/") || strings.HasPrefix(s.Component, "pkg:golang/stdlib@")
}

// applicable returns the statements without those on another version of a component of the build
// machine, and the components of these. Nothing is known about the version that such a build has.
func applicable(statements []statement, b bill) (kept []statement, omitted []string) {
	for _, s := range statements {
		switch {
		case !s.ofBuildMachine() || b.has(s.Component):
			kept = append(kept, s)
		case !slices.Contains(omitted, s.Component):
			omitted = append(omitted, s.Component)
		}
	}
	return kept, omitted
}

// about reports whether the statement is on an advisory, by any of its names, in a component.
func (s statement) about(advisories []string, component string) bool {
	return s.Component == component &&
		(slices.Contains(advisories, s.Advisory) || slices.ContainsFunc(s.Aliases, func(a string) bool { return slices.Contains(advisories, a) }))
}
