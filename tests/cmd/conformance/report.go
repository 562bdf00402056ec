package main

import (
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"

	"sigs.k8s.io/yaml"
)

// report contains the results of the tests that ran.
type report struct {
	groups map[string]counts // by the name of the group
	failed []string          // names of tests
	wanted int               // number of tests that conformance requires, or 0
}

type counts struct{ passed, failed int }

// testCase is a test in a JUnit report.
type testCase struct {
	Name   string `xml:"name,attr"`
	Status string `xml:"status,attr"` // passed, skipped, or a kind of failure
}

// readReport reads a report in the format JUnit, and the official list of conformance tests, if its
// path is not empty.
func readReport(path, list string) (report, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return report{}, fmt.Errorf("read the report of the tests: %w", err)
	}
	r, err := parseReport(text)
	if err != nil {
		return r, fmt.Errorf("read the report %s: %w", path, err)
	}
	if list == "" {
		return r, nil
	}
	text, err = os.ReadFile(list)
	if err != nil {
		return r, fmt.Errorf("read the list of conformance tests: %w", err)
	}
	var tests []struct{ Testname string }
	if err := yaml.Unmarshal(text, &tests); err != nil {
		return r, fmt.Errorf("read the list of conformance tests %s: %w", list, err)
	}
	r.wanted = len(tests)
	return r, nil
}

var group = regexp.MustCompile(`^\[(sig-[a-z-]+)\]`)

func parseReport(text []byte) (report, error) {
	var suites struct {
		Cases []testCase `xml:"testsuite>testcase"`
	}
	r := report{groups: map[string]counts{}}
	if err := xml.Unmarshal(text, &suites); err != nil {
		return r, err
	}
	for _, c := range suites.Cases {
		name, isTest := strings.CutPrefix(c.Name, "[It] ")
		if c.Status == "skipped" || c.Status == "pending" || !isTest && c.Status == "passed" {
			continue
		}
		key := "CRI"
		if m := group.FindStringSubmatch(name); m != nil {
			key = m[1]
		}
		n := r.groups[key]
		if c.Status == "passed" {
			n.passed++
		} else {
			n.failed++
			r.failed = append(r.failed, name)
		}
		r.groups[key] = n
	}
	slices.Sort(r.failed)
	return r, nil
}

func (r report) total() counts {
	var sum counts
	for _, n := range r.groups {
		sum.passed += n.passed
		sum.failed += n.failed
	}
	return sum
}

// table returns the results in Markdown.
func (r report) table() string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
	_, _ = fmt.Fprintln(w, "| tests\t| passed\t| failed\t|\n|---\t|---\t|---\t|")
	for _, name := range slices.Sorted(maps.Keys(r.groups)) {
		_, _ = fmt.Fprintf(w, "| %s\t| %d\t| %d\t|\n", name, r.groups[name].passed, r.groups[name].failed)
	}
	sum := r.total()
	_, _ = fmt.Fprintf(w, "| all\t| %d\t| %d\t|\n", sum.passed, sum.failed)
	_ = w.Flush()
	for _, name := range r.failed {
		_, _ = fmt.Fprintf(&text, "\nFailed: %s\n", name)
	}
	return text.String()
}

// err returns an error if a test failed or, in a complete run, if one is missing.
func (r report) err(complete bool) error {
	sum := r.total()
	switch {
	case sum.failed > 0:
		return fmt.Errorf("%d tests failed", sum.failed)
	case sum.passed == 0:
		return errors.New("no test ran")
	case complete && sum.passed < r.wanted:
		return fmt.Errorf("%d tests passed, but conformance requires %d", sum.passed, r.wanted)
	}
	return nil
}
