package workloads

import (
	"regexp"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
)

// Upstream (Kubernetes 1.37): events say only in their text why a mount has failed. TestUpstreamSource finds
// these texts in upstream's source.
var (
	// withoutNFSClient matches an error of mount itself. If the host has the program mount.nfs, mount leaves the
	// work to that program, whose errors begin with "mount.nfs:".
	withoutNFSClient = regexp.MustCompile(`Mounting arguments: .*-t nfs .*\nOutput: (Running .*\n)?mount: `)

	unregisteredDriver = regexp.MustCompile(`driver name (\S+) not found in the list of registered CSI drivers`)
	silentAttacher     = regexp.MustCompile(`timed out waiting for external-attacher of (\S+) CSI driver`)
)

// missingMounter says which program a node lacks to mount a volume, and how to install it. It reads the
// message of an event, and returns an empty cause for all other failures.
func missingMounter(node, message string) (cause, advice string) {
	const installDriver = "install that driver, or find out why its pods do not run"
	if m := unregisteredDriver.FindStringSubmatch(message); m != nil {
		return "the CSI driver " + m[1] + " does not run on node " + node, installDriver
	}
	if m := silentAttacher.FindStringSubmatch(message); m != nil {
		return "the CSI driver " + m[1] + " does not attach volumes, so it may not be installed", installDriver
	}
	if withoutNFSClient.MatchString(message) {
		return "node " + node + " has no NFS client", suggest.On(node, "install the package nfs-common or nfs-utils")
	}
	return "", ""
}
