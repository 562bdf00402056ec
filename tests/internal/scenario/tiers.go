package scenario

import (
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/plan"
)

// The time limits of scenarios, several times what they take on two slow cores.
const (
	ownLimit   = 30 * time.Minute
	aloneLimit = 45 * time.Minute
)

// shortTier has the names of the scenarios with hosts of their own that also run with -short.
var shortTier []string

// NeedHosts must be the first call of a test that runs this many hosts at the same time.
func NeedHosts(t *testing.T, hosts int) {
	t.Helper()
	declareOwn(t, plan.Needs{Hosts: hosts, Limit: ownLimit})
}

// NeedThreeServers takes the place of NeedHosts in a test with a cluster of three or more servers.
// Such a test runs alone, because etcd elects leaders anew on a busy machine.
func NeedThreeServers(t *testing.T) {
	t.Helper()
	declareOwn(t, plan.Needs{Alone: true, Limit: aloneLimit})
}

func declareOwn(t *testing.T, needs plan.Needs) {
	t.Helper()
	if !slices.Contains(shortTier, t.Name()) {
		FullOnly(t)
	}
	plan.Declare(t, needs)
}

// FullOnly leaves the test to make test-full, and to make test-changed if that chooses it.
func FullOnly(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("make test-full runs this scenario")
	}
}
