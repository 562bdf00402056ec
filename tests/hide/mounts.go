package hide

import (
	"os"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// Mounts runs the tests of a package in their own mount namespace, and returns the exit status for
// TestMain. It is for tests that need a disk to be free after umount. Tests of other packages create
// mount namespaces at any time, and each keeps a copy of the mounts that it has seen.
func Mounts(m *testing.M) int {
	if os.Getenv(stateVariable) != "" || !need.HasPrivileges() {
		return m.Run()
	}
	return runInMountNamespace()
}
