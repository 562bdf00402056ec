//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// noticeSoon shortens the wait of kelp node lost.
const noticeSoon = "args: {controllerManager: [node-monitor-grace-period=20s, node-monitor-period=1s]}\n"

// With the commands of the manual, a volume on ext4 gets a standby copy, which replaces its lost node.
func TestStandbyCopy(t *testing.T) {
	scenario.NeedHosts(t, 2)
	const claim = "default/data-ledger-0"
	s := scenario.OwnServer(t, scenario.SpecNamed("copy-server"), "")
	s.MustStartKelp(t)
	agent := scenario.OwnHost(t, scenario.SpecNamed("copy-agent"), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
	agent.MustStartKelp(t)
	s.MustKubectl(t, "cordon", s.Name)
	s.Apply(t, strings.Replace(ledger, "terminationGracePeriodSeconds: 10", "terminationGracePeriodSeconds: 1", 1))
	agent.AwaitOutputWithin(t, scenario.VolumesBack, "cat "+ledgerLog, "start,")
	s.MustKubectl(t, "uncordon", s.Name)

	s.RunBlock(t, "standby.md", "annotate", scenario.Placeholders{"-n shop", "", "pvc data", "pvc data-ledger-0", "auto", "manual"})
	s.AwaitDiagnosis(t, scenario.Ready, "warning", "has no standby copy", "is not on btrfs")
	s.AwaitEvent(t, "default", "data-ledger-0", "is not on btrfs")

	agent.RunBlock(t, "standby.md", "file", scenario.Placeholders{"50Gi", "400Mi --yes"})
	agent.AwaitOutputWithin(t, scenario.VolumesBack, "cat "+ledgerLog, "start,start,")
	device := s.MustShell(t, "truncate -s 400M /root/disk; losetup --find --show /root/disk")
	defer s.MustShell(t, "losetup --detach "+device) // the kernel waits for the unmount
	s.RunBlock(t, "standby.md", "disk", scenario.Placeholders{"/dev/sdb", device + " --yes"})
	s.AwaitCopied(t, claim)
	const converted = "start,start,start,"
	agent.AwaitOutputWithin(t, scenario.VolumesBack, "cat "+ledgerLog, converted)

	s.MustShell(t, "kelp volume backup "+claim)
	agent.MustShell(t, "printf copied, | tee -a "+ledgerLog)
	s.AwaitCopied(t, claim)
	s.AwaitOutput(t, "kelp volume list | grep -c ' snapshot  *copy-server  *[0-9]*s  *manual  *ok'", "1")

	plug := unplug(t, agent)
	agent.MustShell(t, "printf later, | tee -a "+ledgerLog)
	expectIn(t, s.MustShell(t, "kelp node lost --yes "+agent.Name), "old: the standby copy on node copy-server")
	s.AwaitOutputWithin(t, scenario.VolumesBack, "cat "+ledgerLog, converted+"copied,start,")
	plug()
	agent.AwaitOutputWithin(t, scenario.VolumesBack, "cd "+scenario.DataDir+"/storage; ls .standby/send; grep -h later .trash/*/data/log", converted+"copied,later,")
}
