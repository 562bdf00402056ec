// Changed chooses the tests for the files that differ from a base commit, says why it chose each, and
// runs them with scripts/steps. It is the program of make test-changed.
//
//	a change of                  runs
//	anything                     lint and tests/rules
//	a package, or its embeds     its unit tests, those of its direct importers, and its scenarios
//	a unit test or testdata      the unit tests of that package
//	a file that a test names     the unit tests of that package
//	a declaration in tests/e2e   the scenarios that use it
//	a code block of a page       the scenario in the comment above it
//	go.mod or go.sum             all unit tests, and the main scenarios
//	another file                 the scenarios that claim it, or else the main ones
//
// Package claims says what each scenario is about. Indirect importers are not tested, because most
// packages have dozens, and each takes seconds to link. Lint still checks that they compile.
package main
