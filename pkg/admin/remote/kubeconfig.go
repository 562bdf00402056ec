package remote

import (
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// Kubeconfigs returns the files that kelp kubectl would use, or none: those in KUBECONFIG, the
// administrator's if this user can read it, or the one in the home directory.
func Kubeconfigs(admin string) []string {
	if list := os.Getenv("KUBECONFIG"); list != "" {
		return filepath.SplitList(list)
	}
	home, _ := os.UserHomeDir()
	for _, file := range []string{admin, filepath.Join("/", home, ".kube", "config")} {
		if unix.Access(file, unix.R_OK) == nil {
			return []string{file}
		}
	}
	return nil
}

// HasKelp reports whether the machine with this root directory has a service, settings or data of kelp.
// There root diagnoses the machine itself, also while kelp is down, and whatever KUBECONFIG names.
func HasKelp(root string, files ...string) bool {
	services := []string{"/etc/systemd/system/kelp*.service", "/etc/systemd/system/*.wants/kelp*.service", "/etc/init.d/kelp*"}
	return slices.ContainsFunc(append(services, files...), func(pattern string) bool {
		found, _ := filepath.Glob(filepath.Join(root, pattern)) // its only error is a bad pattern
		return len(found) > 0
	})
}
