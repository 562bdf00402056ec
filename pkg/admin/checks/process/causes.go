package process

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// ofComponent returns the finding about a component of this machine with what it shows and follows from.
// A component that has failed has an error of its own.
func ofComponent(f issue.Issue, c supervisor.Status) issue.Issue {
	own := c.HasFailed()
	switch c.Name {
	case names.Containerd:
		return f.Shows(issue.RuntimeDown).Follows(issue.DiskUnusable)
	case names.Datastore:
		return f.Follows(issue.DiskUnusable, issue.DatastoreDown)
	case names.APIServer:
		return f.Follows(issue.DatastoreDown)
	case names.Kubelet:
		f = f.Shows(issue.KubeletDown)
		if !own {
			f = f.Follows(issue.RuntimeDown)
		}
	case names.Images, names.NetworkPolicy:
		f = f.Follows(issue.RuntimeDown)
	}
	if own {
		return f
	}
	if c.State == supervisor.Starting && slices.Contains([]string{names.Network, names.KubeProxy, names.NetworkPolicy}, c.Name) {
		f = f.Follows(issue.KubeletDown) // they wait for the Node
	}
	return f.Follows(issue.DatastoreDown, issue.APIDown)
}

// CheckBoot reports a running unit that would stay down after a reboot.
func CheckBoot(e observe.Evidence) []issue.Issue {
	if e.Unit.Active != "active" || !e.Unit.Disabled {
		return nil
	}
	return []issue.Issue{issue.NewWarning(issue.SubjectBoot, "kelp does not start after a reboot", "its systemd unit is disabled", "systemctl enable "+e.Unit.Name)}
}
