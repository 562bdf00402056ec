package fallback

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// needs returns the components without which a component cannot become ready. Each role has only some of
// them: the datastore needs a quorum, and the load balancer of an agent needs a server.
func needs(component string) []string {
	api := []string{names.Datastore, names.APIServer, names.LoadBalancer}
	switch component {
	case names.Containerd:
		return nil
	case names.APIServer:
		return []string{names.Datastore}
	case names.Kubelet:
		return append(api, names.Containerd)
	case names.KubeProxy:
		return append(api, names.Kubelet)
	}
	return api
}

// isWaiting reports whether a component that is not ready may be waiting for a quorum, a server or a disk.
func isWaiting(component string, snap supervisor.Snapshot) bool {
	for _, c := range snap.Components {
		if slices.Contains(needs(component), c.Name) && !c.OK() {
			return true
		}
	}
	return hasDiskFault(snap)
}

// isExcused reports whether the error of a component probably comes from a disk, or from the loss of
// something that it needs. What is only starting makes a component wait, and not fail.
func isExcused(component string, err error, snap supervisor.Snapshot) bool {
	for _, c := range snap.Components {
		isLost := !c.OK() && c.State != supervisor.Waiting && c.State != supervisor.Starting
		if slices.Contains(needs(component), c.Name) && isLost {
			return true
		}
	}
	// The text alone is no evidence: an argument can name a read-only file system.
	return health.DiskFault(err.Error()) != "" && hasDiskFault(snap)
}

func hasDiskFault(snap supervisor.Snapshot) bool {
	faults := []health.Code{health.DiskFull, health.DiskReadOnly, health.DiskFailing, health.DiskUnresponsive, health.DatastoreReadOnly}
	return slices.ContainsFunc(snap.Problems, func(p health.Problem) bool { return slices.Contains(faults, p.Code) })
}
