package main

import (
	"path"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/tests/internal/claims"
	"github.com/kelp-project/kelp/tests/internal/pages"
)

// chooser adds the tests for one change after another to its choice.
type chooser struct {
	choice
	table claims.Table
	code  source
}

// choose returns the tests for the changes, by the rules in the package comment.
func choose(table claims.Table, code source, changes []change) choice {
	c := &chooser{table: table, code: code}
	c.units.add("tests/rules", "checks the whole repository")
	for _, one := range changes {
		c.addUnitTests(one.path)
		c.addSuites(one.path)
		switch {
		case isScenarioSource(one.path):
			c.addUsers(one)
		case isPage(one.path):
			c.addBlocks(one)
			c.addClaimants(one.path)
		case !isTest(one.path):
			c.addClaimants(one.path)
		}
	}
	return c.choice
}

func isPage(file string) bool { return path.Ext(file) == ".md" }

func (c *chooser) addUnitTests(file string) {
	owner, compiled := c.code.owner(file)
	for dir, p := range c.code.packages {
		reads := func(r claims.Claim) bool { return r.Name == dir && claims.Within(file, r.Files...) }
		switch {
		case !p.hasTests:
		case file == "go.mod" || file == "go.sum":
			c.units.add(dir, "depends on "+file)
		case dir == owner:
			c.units.add(dir, "has "+printable(file))
		case compiled && slices.Contains(p.imports, owner):
			c.units.add(dir, "imports "+printable(strings.TrimPrefix(path.Join(module, owner), module+"/")))
		case isTest(file):
		case matches(file, p.named):
			c.units.add(dir, "its tests name "+printable(file))
		case !isTestdata(file) && slices.ContainsFunc(c.table.Readers, reads):
			c.units.add(dir, "its tests read "+printable(file))
		}
	}
}

func isTestdata(file string) bool { return strings.Contains(file, "/testdata/") }

func (c *chooser) addSuites(file string) {
	owner, _ := c.code.owner(file)
	for _, suite := range c.table.Suites {
		if reason := claimed(suite, owner, file); reason != "" {
			c.later.add(suite.Command+"  # "+suite.Name, reason)
		}
	}
}

// claimed returns the reason why a claim applies to a file of a package, or "" if it does not.
func claimed(claim claims.Claim, dir, file string) string {
	switch {
	case slices.Contains(claim.Packages, dir):
		return "is about " + dir
	case claims.Within(file, claim.Files...):
		return "is about " + printable(file)
	}
	return ""
}

// addClaimants adds the scenarios that are about a file or its package.
func (c *chooser) addClaimants(file string) {
	owner, compiled := c.code.owner(file)
	isInert := !compiled && (isPage(file) || isTestdata(file) && owner != "tests/e2e")
	if isInert {
		owner = ""
	}
	isKnown := isInert || slices.Contains(c.table.NotShipped, owner) || claims.Within(file, c.table.WithoutScenario...)
	for _, scenario := range c.table.Scenarios {
		if reason := claimed(scenario, owner, file); reason != "" {
			c.addScenario(scenario.Name, reason)
			isKnown = true
		}
	}
	switch {
	case slices.Contains(c.table.CoveredByAll, owner):
		c.main.add(owner, "is covered by all scenarios")
	case !isKnown:
		c.main.add(file, "no single scenario claims it")
	}
}

// addUsers adds the scenarios that use a changed declaration. If the file has changed elsewhere, such as
// in its imports, it adds the scenarios in the file.
func (c *chooser) addUsers(file change) {
	before := parseDeclarations(file.before)
	after := parseDeclarations(file.after)
	changed := slices.Concat(after.without(before), before.without(after))
	if len(changed) == 0 {
		changed = after.scenarios()
	}
	for _, name := range changed {
		for _, user := range c.code.scenarios.users(name) {
			switch user {
			case "TestMain", "init":
				c.main.add(file.path, "sets up all scenarios")
			case name:
				c.addScenario(user, "changed in "+printable(file.path))
			default:
				c.addScenario(user, "uses "+name+" of "+printable(file.path))
			}
		}
	}
}

// addBlocks adds the scenarios that run a new or changed code block. tests/rules reports invalid pages,
// and deleted blocks that a scenario still needs.
func (c *chooser) addBlocks(page change) {
	before, _ := pages.Parse(page.before)
	after, _ := pages.Parse(page.after)
	for _, block := range after {
		old, err := pages.Find(before, block.Name)
		if err != nil || old.Text != block.Text || old.Test != block.Test {
			c.addScenario(block.Test, "runs the block "+block.Name+" of "+printable(page.path))
		}
	}
}

// addScenario ignores a name that is not that of a scenario. A new scenario runs even without a claim.
func (c *chooser) addScenario(name, reason string) {
	if !slices.Contains(c.code.scenarios.scenarios(), name) {
		return
	}
	claim, _ := c.table.Scenario(name)
	if claim.Command != "" {
		c.later.add(claim.Command+"  # "+name, reason)
		return
	}
	c.scenarios.add(name, reason)
}
