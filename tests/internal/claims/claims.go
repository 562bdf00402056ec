package claims

import (
	"slices"
	"strings"
)

// Claim says what a test is about. All paths start at the top of the repository.
type Claim struct {
	// Name is the test function of a scenario. Table explains the names of other claims.
	Name string
	// Packages are directories in pkg and cmd. They do not include the packages below them.
	Packages []string
	// Files are other files, or directories with all that is below them.
	Files []string
	// Command is set for a test that make test-changed only names, because it belongs to a later tier
	// or is a long random search. The command runs it.
	Command string
}

// Table relates the files of a repository to its tests. A file that it does not mention gets the main
// scenarios.
type Table struct {
	// Scenarios has one claim for each test function in tests/e2e.
	Scenarios []Claim
	// CoveredByAll lists the packages that belong to no single feature. A change runs the main
	// scenarios, and those that claim the package.
	CoveredByAll []string
	// NotShipped lists generators and libraries for tests. No binary has them, so they need no scenario.
	NotShipped []string
	// WithoutScenario lists the files and directories that get no scenario, unless one claims them.
	WithoutScenario []string
	// Suites are the slow tests outside of tests/e2e. Each has a description as its name, and a Command.
	Suites []Claim
	// Readers are named after packages whose unit tests read Files without spelling out their paths.
	Readers []Claim
}

// Kelp returns the table of this repository.
func Kelp() Table {
	return Table{
		Scenarios:       slices.Concat(applications, backups, clusters, defaultBackups, diagnosis, nodes, releases, servers, sites, volumes),
		CoveredByAll:    coveredByAll,
		NotShipped:      notShipped,
		WithoutScenario: withoutScenario,
		Suites:          suites,
		Readers:         readers,
	}
}

// Scenario returns the claim of the scenario with this name.
func (t Table) Scenario(name string) (claim Claim, found bool) {
	i := slices.IndexFunc(t.Scenarios, func(c Claim) bool { return c.Name == name })
	if i < 0 {
		return Claim{}, false
	}
	return t.Scenarios[i], true
}

// Within reports whether a file is one of the paths, or is below one.
func Within(file string, paths ...string) bool {
	return slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(file+"/", path+"/") })
}
