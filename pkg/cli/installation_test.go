package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

// hidden is set in the process that hides the installation.
const hidden = "TEST_HIDES_INSTALLATION"

// runWithoutInstallation runs the tests and returns their exit status. Commands read the default
// directories, so on a machine with a cluster, the tests run in a mount namespace where these are
// empty.
func runWithoutInstallation(m *testing.M) int {
	cfg := config.Default()
	dirs := slices.DeleteFunc([]string{filepath.Dir(config.DefaultFile), cfg.DataDir, filepath.Dir(cfg.Paths().StatusSocket)}, func(dir string) bool {
		_, err := os.Stat(dir)
		return err != nil
	})
	if len(dirs) > 0 && os.Getenv(hidden) == "" {
		return runInMountNamespace()
	}
	for _, dir := range dirs {
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
			fmt.Fprintf(os.Stderr, "hide %s: %v\n", dir, err)
			return 1
		}
	}
	_, _ = os.Unsetenv("KUBECONFIG"), os.Unsetenv("HOME") // commands must not reach a cluster of the developer
	return m.Run()
}

func runInMountNamespace() int {
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), hidden+"=1"), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	if os.Getuid() != 0 {
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	if err := cmd.Run(); err != nil {
		fmt.Fprintf(os.Stderr, "run the tests in a mount namespace: %v\n", err)
		return 1
	}
	return 0
}
