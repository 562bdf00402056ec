package process

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// ofComponent returns the finding about a component of this machine with what it shows and follows from.
// A component that has failed has an error of its own.
func ofComponent(f finding.Finding, c supervisor.Status) finding.Finding {
	own := c.HasFailed()
	switch c.Name {
	case names.Containerd:
		return f.Shows(finding.RuntimeDown).Follows(finding.DiskUnusable)
	case names.Datastore:
		return f.Follows(finding.DiskUnusable, finding.DatastoreDown)
	case names.APIServer:
		return f.Follows(finding.DatastoreDown)
	case names.Kubelet:
		f = f.Shows(finding.KubeletDown)
		if !own {
			f = f.Follows(finding.RuntimeDown)
		}
	case names.Images, names.NetworkPolicy:
		f = f.Follows(finding.RuntimeDown)
	}
	if own {
		return f
	}
	if c.State == supervisor.Starting && slices.Contains([]string{names.Network, names.KubeProxy, names.NetworkPolicy}, c.Name) {
		f = f.Follows(finding.KubeletDown) // they wait for the Node
	}
	return f.Follows(finding.DatastoreDown, finding.APIDown)
}

// CheckBoot reports a running unit that would stay down after a reboot.
func CheckBoot(e evidence.Evidence) []finding.Finding {
	if e.Unit.Active != "active" || !e.Unit.Disabled {
		return nil
	}
	return []finding.Finding{finding.NewWarning(finding.SubjectBoot, "kelp does not start after a reboot", "its systemd unit is disabled", "systemctl enable "+e.Unit.Name)}
}
