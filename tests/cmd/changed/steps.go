package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

// results is the directory in which scripts/steps records each step.
const results = ".build/results/"

// validDirectory matches the directories of packages that can pass through make and a shell.
var validDirectory = regexp.MustCompile(`^[\w./+-]+$`)

// step is a target of the Makefile. No other tier has these targets, so their results stay.
type step struct {
	target string
	needed bool
	tests  string // what selects its tests
}

// stepsCommand returns the command that runs a choice, and deletes the results that do not apply to it.
func stepsCommand(repo checkout, c choice, resume bool) (*exec.Cmd, error) {
	for _, dir := range c.units.names() {
		if !validDirectory.MatchString(dir) {
			return nil, fmt.Errorf("test %q: not a valid path of a package: rename the directory", dir)
		}
	}
	packages := strings.Join(c.units.names(), " ")
	scenarios := "^(" + strings.Join(c.scenarios.names(), "|") + ")$"
	cmd := exec.Command("scripts/steps")
	cmd.Dir = string(repo)
	cmd.Env = append(os.Environ(), "CHANGED_PACKAGES="+packages, "CHANGED_SCENARIOS="+scenarios)
	if resume {
		cmd.Env = append(cmd.Env, "RESUME=1")
	}
	for _, s := range []step{
		{target: "changed-lint", needed: true, tests: packages},
		{target: "changed-unit", needed: true, tests: packages},
		{target: "changed-e2e", needed: len(c.scenarios) > 0, tests: scenarios},
		{target: "changed-main", needed: len(c.main) > 0, tests: scenarios}, // it skips these
	} {
		if err := s.forgetOutdated(repo, resume); err != nil {
			return nil, fmt.Errorf("prepare the results of %s: %w", s.target, err)
		}
		if s.needed {
			cmd.Args = append(cmd.Args, s.target)
		}
	}
	return cmd, nil
}

// forgetOutdated keeps a resumed run from counting the pass of other tests. A new run forgets even a
// step that it does not need, because a fix can make it necessary. If a fix changes the tests of a step,
// the step runs again, and only its single scenarios keep their results.
func (s step) forgetOutdated(repo checkout, resume bool) error {
	dir := results + s.target
	last, err := repo.read(dir + ".tests")
	if err != nil {
		return err
	}
	switch {
	case !resume:
		err = os.RemoveAll(repo.path(dir))
	case last != s.tests:
		err = os.RemoveAll(repo.path(dir + "/result"))
	}
	if err != nil {
		return err
	}
	if err := os.MkdirAll(repo.path(results), 0o755); err != nil {
		return err
	}
	return os.WriteFile(repo.path(dir+".tests"), []byte(s.tests), 0o644)
}
