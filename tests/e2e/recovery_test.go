//go:build e2e

package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The only server is destroyed. A host with another name and address serves the site again, with the
// data of its volume.
func TestRecoveryFromBucket(t *testing.T) {
	scenario.NeedHosts(t, 2) // besides the S3 server, one host runs at a time
	store := scenario.BootBucket(t)
	old := store.OwnServer(t, "lost", store.Config()+scenario.SiteLabel)
	old.MustWriteFile(t, scenario.ManifestsDir+"/site.yaml", scenario.SiteWithVolume)
	old.MustStartKelp(t)
	store.CreateSecret(t, old)
	old.WriteSite(t, "older")
	importImage(t, old, "shop:1", "one")
	old.MustShell(t, `kelp kubectl create deployment tied --image=shop:1 --replicas=0
kelp kubectl patch deployment tied -p '{"spec":{"template":{"spec":{"nodeSelector":{"kubernetes.io/hostname":"lost"}}}}}'`)
	name := store.SaveWithVolumes(t, old, 1)
	old.AwaitOutput(t, "kelp status | grep -o 'all checked for damage'", "all checked for damage")
	// The CAs and the token are newer than the only snapshot.
	const keys = "/var/tmp/store/backups/clusters/one/cluster-keys/*"
	old.MustWriteFile(t, scenario.ConfigFile+".d/schedule.yaml", "snapshots: {disable: true}\n")
	for _, rotate := range []string{"kelp certificate rotate-ca", "kelp token rotate --role=server"} {
		store.MustShell(t, "cp "+keys+" /root/keys")
		old.MustShell(t, rotate)
		store.AwaitOutput(t, "cmp -s "+keys+" /root/keys || echo changed", "changed")
	}
	token := old.ServerToken(t)
	old.WriteSite(t, "precious")
	old.MustShell(t, "kelp volume backup pages") // no snapshot knows it
	scenario.Destroy(t, old)

	s, report := store.Recover(t, "found", token)
	if !strings.Contains(report, "deployment default/tied fits node lost") {
		t.Error("the recovery does not name the workload that is tied to the lost node")
	}
	awaitCopies(t, s, "shop:1", 1)
	s.MustShell(t, "kelp crictl pull shop:1")
	s.AwaitSite(t, "precious")
	s.AwaitOutput(t, "kelp kubectl get nodes -o name", "node/found")
	if out := s.MustShell(t, "kelp snapshot verify "+name); !strings.Contains(out, "the backups of volume default/pages") {
		t.Errorf("kelp snapshot verify printed %q", out)
	}
	t.Run("a volume is rolled back only on request", func(t *testing.T) {
		scenario.FullOnly(t)
		s.WriteSite(t, "saved")
		name := store.SaveWithVolumes(t, s, 1)
		s.WriteSite(t, "newer")
		s.RunCommands(t, "recover.md", "same", map[string]string{"SNAPSHOT": name})
		s.AwaitOutput(t, "ls "+scenario.DataDir+"/server/db | grep -c recovery || true", "0")
		s.MustShell(t, "kelp volume backup pages") // waits for a restore of the volume, if there is one
		s.AwaitSite(t, "newer")
		s.MustShell(t, "kelp token rotate --role=server; kelp certificate rotate-ca") // the keys of the backups outlast both
		s.RunCommands(t, "recover.md", "same", map[string]string{"SNAPSHOT": "--roll-back-volumes " + name})
		s.AwaitSite(t, "saved")
	})
	t.Run("scheduled snapshots have volumes and delete old ones", func(t *testing.T) {
		scenario.FullOnly(t)
		s.MustWriteFile(t, scenario.ConfigFile+".d/schedule.yaml", "snapshots: {volumes: true, schedule: '@every 15s', jitter: 1s, retain: 1, keepDaily: 0}\n")
		const scheduled = "kelp volume list pages | grep -o 'kelp-found-[0-9tz]*'"
		var first string
		hosts.Eventually(t, 2*scenario.Soon, "a scheduled snapshot has the volume", func(ctx context.Context) (err error) {
			first, err = s.Shell(ctx, scheduled)
			return err
		})
		first, _, _ = strings.Cut(first, "\n")
		s.AwaitOutputWithin(t, scenario.VolumesBack, scheduled+" | grep -c "+first+" || true", "0")
		s.MustShell(t, scheduled)
	})
}
