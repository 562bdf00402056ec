//go:build e2e

package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

func TestAdviceOfDoctorMendsStorage(t *testing.T) {
	scenario.NeedHosts(t, 2)
	scenario.CheckAdvice(t)
	bucket := scenario.BootBucket(t)
	s := bucket.OwnServer(t, "stored", strings.Replace(bucket.Config(), "retain: 1", "retain: 5", 1)+
		scenario.SiteLabel+"datastore: {kind: etcd}\ncomponents: {disable: [gateway-api]}\n")
	disk := s.MountDisk(t, scenario.DataDir+"/server/db", "900M")
	s.MustStartKelp(t)
	bucket.CreateSecret(t, s)
	t.Run("backup", func(t *testing.T) { mendBackup(t, s) })
	t.Run("snapshot", func(t *testing.T) { verifyAfterLoss(t, s, bucket) })
	t.Run("image", func(t *testing.T) { listLostImage(t, s) })
	t.Run("slow disk", func(t *testing.T) { lookAtSlowDisk(t, s, disk) })

	s.MustStopKelp(t)
	certificate := s.MustShell(t, "find "+scenario.DataDir+"/server/tls -name '*scheduler*.crt' | head -n 1")
	s.MustShell(t, "rm "+certificate+"; mkdir "+certificate)
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "cannot read the certificates", "ls -l")
	s.MustShell(t, "rmdir "+certificate)
	startWithoutUnit(t, s, "kelp server")
	hosts.Eventually(t, scenario.Ready, "the API server is ready", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "get", "--raw", "/readyz")
		return err
	})
}

// stallRestic makes kelp wait before it starts restic, as if another process were unpacking it.
const stallRestic = "systemd-run -q --unit=stall-restic --service-type=notify --property=NotifyAccess=all flock " +
	scenario.DataDir + "/bin/.versions/.lock sh -c 'systemd-notify --ready; exec tail -f /dev/null'"

func mendBackup(t *testing.T, s *scenario.Server) {
	s.Apply(t, scenario.SiteWithVolume)
	s.WriteSite(t, "saved")
	s.MustKubectl(t, "annotate", "pods", "--selector=app=site", "backup.kelp.io/pre-command=echo not-now >&2; false")
	s.CheckError(t, "not-now", "volume", "backup")
	s.MustKubectl(t, "annotate", "pods", "--selector=app=site", "backup.kelp.io/pre-command-")
	mendWith(t, s, "warning default/pages has no recent backup", "kelp volume backup")

	s.WriteSite(t, "newer")
	s.MustShell(t, stallRestic)
	defer s.MustShell(t, "systemctl stop stall-restic")
	s.MustShell(t, "systemd-run -q kelp volume restore pages")
	mendWith(t, s, "warning default/pages is being restored or moved", "kelp volume cancel")
	s.AwaitSite(t, "newer")
}

func verifyAfterLoss(t *testing.T, s *scenario.Server, bucket scenario.Bucket) {
	s.MustShell(t, "kelp snapshot save --name=lost")
	// Only a copy that a check has seen counts as lost.
	s.AwaitOutputWithin(t, scenario.PodUp, "grep -q lost-stored "+scenario.DataDir+"/server/db/bucket-checks.json", "")
	bucket.MustShell(t, "rm /var/tmp/store/backups/clusters/one/lost-*.zst")
	s.MustShell(t, "kelp snapshot save") // kelp checks the bucket after an upload
	lost := s.AwaitDiagnosis(t, scenario.Ready, "warning", "stored backups are missing or damaged")
	bucket.AwaitOutputWithin(t, scenario.PodUp, "ls /var/tmp/store/backups/clusters/one/lost-*.zst | wc -l", "1")
	lost.Follow(t, "kelp snapshot verify")
}

func listLostImage(t *testing.T, s *scenario.Server) {
	// The node would find the content of an image that it has under another name.
	image := scenario.SQLiteImage.Name
	s.ImportStandIns(t, scenario.SQLiteImage)
	s.MustShell(t, "kelp crictl pull "+image+"; find "+scenario.DataDir+"/server/images -type f -delete; kelp crictl rmi "+image)
	s.MustKubectl(t, "run", "lost", "--image="+image)
	s.AwaitDiagnosis(t, scenario.PodUp, "problem", "cannot get this imported image", "kelp image list")
}

func lookAtSlowDisk(t *testing.T, s *scenario.Server, disk string) {
	throttle := func(bytes int) {
		if err := s.Throttle(disk, bytes); err != nil {
			t.Fatal(err)
		}
	}
	// Reads are slow only while they wait for writes.
	s.MustWriteFile(t, "/root/many.yaml", strings.Repeat("---\n{apiVersion: v1, kind: ConfigMap, metadata: {generateName: slow-}}\n", 1000))
	throttle(40_000)
	defer throttle(0)
	s.MustShell(t, "systemd-run -q --unit=writer kelp kubectl create -f /root/many.yaml")
	defer s.MustShell(t, "systemctl stop writer")
	s.AwaitDiagnosis(t, scenario.PodUp, "warning", "the datastore is slow: a read takes", "vmstat", "kelp check", "top")
}
