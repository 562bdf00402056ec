//go:build e2e && release

package e2e

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The newest format gets the fixtures of a second cluster, if they are missing. Its server is restored from a
// snapshot, and the volume disk of its agent goes back in time. That leaves two marked backups, a diverged
// standby copy, their open alerts, and a history of these minutes.
func TestReleaseHasFixturesOfFaults(t *testing.T) {
	scenario.NeedHosts(t, 2)
	writeIfMissing(t, formatstest.Restored, writeFixturesOfFaults)
}

func writeFixturesOfFaults(t *testing.T, r release) {
	began := time.Now()
	s := r.bootWithBtrfs(t, fmt.Sprint(formatstest.Restored, r.format), "server", withoutGateway)
	s.MustStartKelp(t)
	agent := r.bootWithBtrfs(t, fmt.Sprint(formatstest.Reverted, r.format), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)

	markBackups(t, s, agent)
	work := startOngoing(t, standby.Manual, agent, s)
	work.divergeCopy(t)
	work.inbox.await(t,
		"volume-shrank "+formatstest.WipedClaim,
		"standby-diverged "+formatstest.MovedClaim,
		"standby-diverged "+formatstest.CopiedClaim,
	)
	printHistory(t, s, began)

	agent.MustStopKelp(t)
	s.MustStopKelp(t)
	saveFixture(t, agent, fixtureFile(r.format, formatstest.Reverted), "server storage")
	const omitted = "--exclude='server/snapshots/*.snapshot*' --exclude='server/db/*.before-*' --exclude=server/manifests"
	saveFixture(t, s, fixtureFile(r.format, formatstest.Restored), omitted+" server storage "+formatstest.PrintedHistory)
}

// markBackups leaves two backups that must not expire. Both are from before a restore of the cluster.
func markBackups(t *testing.T, s, agent *scenario.Server) {
	t.Helper()
	const wiped, moved = formatstest.WipedClaim, formatstest.MovedClaim
	s.MakeNamespace(t, "old")
	createIdleVolume(t, s, s, wiped)
	createIdleVolume(t, s, agent, moved)
	s.MustShell(t, "kelp volume backup "+wiped)
	snapshot := s.SaveSnapshot(t, "before-move")
	revertDisk := saveVolumeDisk(t, agent)

	s.MustShell(t, "kelp volume move --yes "+moved+" "+s.Name)
	writeToVolume(t, s, moved, formatstest.Diverged)
	s.MustShell(t, "kelp volume backup "+moved)
	// Otherwise the claim would follow its directory after the restore.
	deleteIdleVolume(t, s, moved)
	s.MustShell(t, "kelp volume purge --yes "+moved)

	s.MustStopKelp(t)
	revertDisk()
	s.MustShell(t, "kelp snapshot restore "+snapshot)
	s.MustStartKelp(t)
	agent.MustStartKelp(t)
	s.AwaitOutputWithin(t, scenario.VolumesBack, "kelp volume list "+moved+` -o json | grep -c '"diverged": *true'`, "1")
	writeToVolume(t, s, wiped, "")
	backUpVolumes(t, s)
}

// createIdleVolume creates a claim in the namespace old, with a file on a node and without a pod.
func createIdleVolume(t *testing.T, s, node *scenario.Server, claim string) {
	t.Helper()
	createEmptyVolume(t, s, node, claim)
	writeToVolume(t, node, claim, formatstest.BackedUp)
}

func createEmptyVolume(t *testing.T, s, node *scenario.Server, claim string) {
	t.Helper()
	applyClaimWithPod(t, s, node, claim)
	s.AwaitPod(t, "old", "app=user-"+node.Name, scenario.PodUp)
	s.MustKubectl(t, "-n", "old", "delete", "pod", "user-"+node.Name)
}

func applyClaimWithPod(t *testing.T, s, node *scenario.Server, claim string) {
	t.Helper()
	manifests := fmt.Sprintf(scenario.PodWithVolumeOnNode, node.Name, "old")
	s.Apply(t, strings.ReplaceAll(manifests, "disk-"+node.Name, path.Base(claim)))
}

// deleteIdleVolume deletes a claim in the namespace old, and waits until its volume has left a server.
func deleteIdleVolume(t *testing.T, s *scenario.Server, claim string) {
	t.Helper()
	name := path.Base(claim)
	pv := s.MustKubectl(t, "-n", "old", "get", "pvc", name, "-o", "jsonpath={.spec.volumeName}")
	s.MustKubectl(t, "-n", "old", "delete", "pvc", name)
	scenario.AwaitVolumeRemoved(t, s, s, pv, scenario.DataDir+"/storage/"+pv+"_old_"+name)
}

// volumePattern returns a pattern of the shell for the directory of a claim.
func volumePattern(claim string) string {
	return scenario.DataDir + "/storage/pvc-*_" + strings.Replace(claim, "/", "_", 1)
}

func writeToVolume(t *testing.T, node *scenario.Server, claim, content string) {
	t.Helper()
	node.MustShell(t, fmt.Sprintf("cd %s; printf %%s '%s' >%s", volumePattern(claim), content, formatstest.BackedUpFile))
}

// divergeCopy lets the standby receive a write, and puts the disk of the primary back to before that write.
// It returns when the former copy is in the trash, and three new copies are complete.
// The ledger stays stopped.
func (o *ongoing) divergeCopy(t *testing.T) {
	t.Helper()
	revertDisk := saveVolumeDisk(t, o.primary)
	o.checkCopying(t, strings.TrimSuffix(formatstest.Diverged, ","))
	o.server.MustKubectl(t, "scale", "statefulset", "ledger", "--replicas=0")
	o.server.AwaitOutputWithin(t, scenario.Ready, "kelp kubectl get pods --selector=app=ledger -o name", "")
	revertDisk()
	o.primary.MustStartKelp(t)
	o.standby.AwaitOutputWithin(t, scenario.VolumesBack, "cat "+scenario.DataDir+"/storage/.trash/*/data/"+formatstest.CopiedFile, o.written)
	o.written = formatstest.Copied
	o.awaitCopied(t)
	// The history of the primary confirms a copy only when the next copy begins.
	for _, content := range []string{"second", "third"} {
		writeToVolume(t, o.primary, formatstest.CopiedClaim, content)
		o.awaitCopied(t)
	}
}

// printHistory waits until the current minute is recorded, and stores what kelp history prints about each
// minute since a time.
func printHistory(t *testing.T, s *scenario.Server, since time.Time) {
	t.Helper()
	args := []string{
		"--points=360",
		"--since=" + since.UTC().Truncate(time.Minute).Format(time.RFC3339),
		"--until=" + time.Now().UTC().Truncate(time.Minute).Add(time.Minute).Format(time.RFC3339),
	}
	hasLastMinute := func(v period.View) bool {
		return len(v.Nodes) > 0 && len(v.Nodes[0].States) == v.Points && v.Nodes[0].States[v.Points-1] != ""
	}
	s.AwaitHistory(t, "the last minute", hasLastMinute, args...)
	s.MustShell(t, "kelp history -o json "+strings.Join(args, " ")+" >"+scenario.DataDir+"/"+formatstest.PrintedHistory)
}
