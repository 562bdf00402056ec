package scenario

import (
	"slices"
	"testing"
)

// shortTier has the names of the scenarios with hosts of their own that also run with -short.
var shortTier []string

// NeedHosts is for tests that boot this many hosts. It must be the first call of a test, instead of
// t.Parallel.
func NeedHosts(t *testing.T, hosts int) {
	t.Helper()
	if !slices.Contains(shortTier, t.Name()) {
		FullOnly(t)
	}
	ownHosts.join(t, max(hosts, 2))
}

// FullOnly leaves the test to make test-full.
func FullOnly(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("make test-full runs this scenario")
	}
}
