package need

import (
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
)

// Programs needs programs, each with its absolute path or with a name in PATH.
func Programs(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			Missing(t, "needs a program that make deps-test or deps-e2e installs: %v", err)
		}
	}
}

// Root needs the user root, who may lack most capabilities, as in a container.
func Root(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		Missing(t, "needs root")
	}
}

// Privileges needs a root who can mount file systems and create namespaces.
func Privileges(t testing.TB) {
	t.Helper()
	Root(t)
	if err := tryPrivileges(); err != nil {
		Missing(t, "needs the privilege to mount and to create namespaces: %v", err)
	}
}

// HasPrivileges reports whether Privileges lets a test run.
func HasPrivileges() bool { return os.Geteuid() == 0 && tryPrivileges() == nil }

// PrivilegesIfRoot is for code that creates a mount namespace only if it runs as root.
func PrivilegesIfRoot(t testing.TB) {
	t.Helper()
	if os.Geteuid() == 0 {
		Privileges(t)
	}
}

// tryPrivileges starts a process in new namespaces. Go also calls mount in it, to make / private.
var tryPrivileges = sync.OnceValue(func() error {
	cmd := exec.Command("/bin/sh", "-c", ":")
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET}
	return cmd.Run()
})
