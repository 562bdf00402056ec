package cis

import (
	"fmt"
	"io/fs"
	"regexp"
	"strings"
)

// File is a file, directory or socket of a host.
type File struct {
	Path  string
	Mode  fs.FileMode // permissions only
	Owner string      // user:group
}

// matching returns the files whose complete path matches a pattern, or an error if there are none.
func (e Evidence) matching(pattern string) ([]File, error) {
	whole := regexp.MustCompile("^(?:" + pattern + ")$")
	var found []File
	for _, f := range e.Files {
		if whole.MatchString(f.Path) {
			found = append(found, f)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("no file matches %s", pattern)
	}
	return found, nil
}

// maxMode requires that files have no permissions except those in most.
func maxMode(pattern string, most fs.FileMode) Check {
	return func(e Evidence) error {
		files, err := e.matching(pattern)
		for _, f := range files {
			if f.Mode&^most != 0 {
				return fmt.Errorf("%s has mode %o, want %o or less", f.Path, f.Mode, most)
			}
		}
		return err
	}
}

// ownedByRoot requires that files belong to root.
func ownedByRoot(pattern string) Check {
	return func(e Evidence) error {
		files, err := e.matching(pattern)
		for _, f := range files {
			if f.Owner != "root:root" {
				return fmt.Errorf("%s belongs to %s", f.Path, f.Owner)
			}
		}
		return err
	}
}

// The files that the benchmark checks.
const (
	cniFiles                    = `/var/lib/kelp/agent/cni/net\.d/.*|/run/kelp/cni/kelp/[0-9a-f.:]+`
	datastoreDir                = `/var/lib/kelp/server/db/(sqlite|etcd)`
	adminKubeconfig             = `/etc/kelp/kubeconfig\.yaml`
	schedulerKubeconfig         = `/var/lib/kelp/server/kubeconfigs/scheduler\.kubeconfig`
	controllerManagerKubeconfig = `/var/lib/kelp/server/kubeconfigs/controller-manager\.kubeconfig`
	pkiFiles                    = `/var/lib/kelp/(server|agent)/tls(/.*)?`
	serviceFiles                = `/(etc|usr/lib)/systemd/system/kelp(-agent)?\.service`
	kubeletKubeconfig           = `/var/lib/kelp/agent/kubeconfigs/kubelet\.kubeconfig`
	clientCAs                   = `/var/lib/kelp/(server|agent)/tls/client-ca\.crt`
	kubeletConfig               = `/var/lib/kelp/agent/kubelet\.yaml`
)

// pkiFilesWith returns a pattern for the PKI files with an extension.
func pkiFilesWith(extension string) string {
	return strings.TrimSuffix(pkiFiles, "(/.*)?") + `/.*\.` + extension
}

func controlPlaneFiles() []Control {
	const noPod = "runs in the kelp process, without a pod specification"
	return []Control{
		{"1.1.1", "Mode of the API server's pod specification", NotApplicable, noPod, nil},
		{"1.1.2", "Owner of the API server's pod specification", NotApplicable, noPod, nil},
		{"1.1.3", "Mode of the controller manager's pod specification", NotApplicable, noPod, nil},
		{"1.1.4", "Owner of the controller manager's pod specification", NotApplicable, noPod, nil},
		{"1.1.5", "Mode of the scheduler's pod specification", NotApplicable, noPod, nil},
		{"1.1.6", "Owner of the scheduler's pod specification", NotApplicable, noPod, nil},
		{"1.1.7", "Mode of etcd's pod specification", NotApplicable, noPod, nil},
		{"1.1.8", "Owner of etcd's pod specification", NotApplicable, noPod, nil},
		{"1.1.9", "CNI files have mode 0600", Passes, "`agent/cni/net.d`, `/run/kelp/cni`", maxMode(cniFiles, 0o600)},
		{"1.1.10", "CNI files belong to root", Passes, "", ownedByRoot(cniFiles)},
		{"1.1.11", "The datastore directory has mode 0700", Passes, "`server/db/sqlite`, `server/db/etcd`", maxMode(datastoreDir, 0o700)},
		{"1.1.12", "The etcd directory belongs to the user etcd", NotApplicable, "etcd runs in the kelp process, and its directory belongs to root", nil},
		{"1.1.13", "The admin kubeconfig has mode 0600", Passes, "`kubeconfig.mode` can change it", maxMode(adminKubeconfig, 0o600)},
		{"1.1.14", "The admin kubeconfig belongs to root", Passes, "", ownedByRoot(adminKubeconfig)},
		{"1.1.15", "The scheduler's kubeconfig has mode 0600", Passes, "", maxMode(schedulerKubeconfig, 0o600)},
		{"1.1.16", "The scheduler's kubeconfig belongs to root", Passes, "", ownedByRoot(schedulerKubeconfig)},
		{"1.1.17", "The controller manager's kubeconfig has mode 0600", Passes, "", maxMode(controllerManagerKubeconfig, 0o600)},
		{"1.1.18", "The controller manager's kubeconfig belongs to root", Passes, "", ownedByRoot(controllerManagerKubeconfig)},
		{"1.1.19", "PKI directories and files belong to root", Passes, "`server/tls`, `agent/tls`", ownedByRoot(pkiFiles)},
		{"1.1.20", "Certificates have mode 0644 or less", Passes, "", maxMode(pkiFilesWith("crt"), 0o644)},
		{"1.1.21", "Private keys have mode 0600", Passes, "", maxMode(pkiFilesWith("key"), 0o600)},
	}
}

func nodeFiles() []Control {
	const sameKubeconfig = "kube-proxy uses the kubeconfig of the kubelet"
	return []Control{
		{"4.1.1", "The kubelet's service file has mode 0600", Hardened, "kelp sets the mode at each start; the file contains no secrets, and systemd shows it to all users", maxMode(serviceFiles, 0o600)},
		{"4.1.2", "The kubelet's service file belongs to root", Passes, "", ownedByRoot(serviceFiles)},
		{"4.1.3", "Mode of kube-proxy's kubeconfig", NotApplicable, sameKubeconfig, nil},
		{"4.1.4", "Owner of kube-proxy's kubeconfig", NotApplicable, sameKubeconfig, nil},
		{"4.1.5", "The kubelet's kubeconfig has mode 0600", Passes, "", maxMode(kubeletKubeconfig, 0o600)},
		{"4.1.6", "The kubelet's kubeconfig belongs to root", Passes, "", ownedByRoot(kubeletKubeconfig)},
		{"4.1.7", "The certificate of the client CA has mode 0644 or less", Passes, "", maxMode(clientCAs, 0o644)},
		{"4.1.8", "The certificate of the client CA belongs to root", Passes, "", ownedByRoot(clientCAs)},
		{"4.1.9", "The kubelet's configuration has mode 0600", Passes, "`agent/kubelet.yaml`", maxMode(kubeletConfig, 0o600)},
		{"4.1.10", "The kubelet's configuration belongs to root", Passes, "", ownedByRoot(kubeletConfig)},
	}
}
