package gatewayreport

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

// Outcome is what a run of the suite leaves behind.
type Outcome struct {
	Report []byte // a ConformanceReport as YAML
	Exit   error  // the error of the suite's process, or nil
}

// profile is the part of a report about one kind of routes.
type profile struct {
	Name, Summary  string
	Core, Extended struct{ FailedTests []string }
}

// Judge prints a line for each profile, and returns an error if any test has failed. Extended tests count
// like core tests, because the suite runs only those whose features the GatewayClass claims.
func (o Outcome) Judge(out io.Writer) error {
	var report struct{ Profiles []profile }
	if err := yaml.Unmarshal(o.Report, &report); err != nil {
		return fmt.Errorf("read the report: %w", err)
	}
	var failed []string
	for _, p := range report.Profiles {
		_, _ = fmt.Fprintf(out, "%s: %s\n", p.Name, p.Summary)
		failed = slices.Concat(failed, p.Core.FailedTests, p.Extended.FailedTests)
	}
	slices.Sort(failed)
	failed = slices.Compact(failed) // the tests of Gateways are in each profile
	if len(failed) > 0 {
		return fmt.Errorf("failed tests: %s", strings.Join(failed, ", "))
	}
	// The suite also writes a report after a failed setup, and omits tests whose features no one profile has.
	if o.Exit != nil {
		return fmt.Errorf("the suite failed in its setup, in its cleanup, or in a test outside the profiles: %w", o.Exit)
	}
	return nil
}
