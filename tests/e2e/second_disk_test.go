//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

func TestVolumeOnSecondDisk(t *testing.T) {
	scenario.NeedHosts(t, 2) // besides the S3 server, one host runs at a time
	store := scenario.BootBucket(t)
	old := store.OwnServer(t, "two-disks", store.Config()+scenario.SiteLabel)
	old.MountDisk(t, "/mnt/fast", "600M")
	old.MustStartKelp(t)
	store.CreateSecret(t, old)
	old.Apply(t, scenario.SiteWithVolume)
	old.WriteSite(t, "production")
	beforeMove := store.SaveWithVolumes(t, old, 1)
	old.RunBlock(t, "applications.md", "second-disk-move", scenario.Placeholders{"shop/data", "default/pages"})
	old.AwaitSite(t, "production")
	old.WriteSite(t, "moved")
	old.AwaitOutput(t, "cat /mnt/fast/kelp-storage/*_default_pages/index.html", "moved")
	old.RunCommands(t, "recover.md", "same", map[string]string{"SNAPSHOT": beforeMove})
	old.AwaitOutputWithin(t, scenario.VolumesBack, "kelp volume list -o wide | grep -o /mnt/fast$", "/mnt/fast")
	old.MustKubectl(t, "rollout", "status", "deployment/site", "--timeout=3m")
	old.AwaitSite(t, "moved")

	old.Apply(t, scenario.Block(t, "applications.md", "second-disk-class"))
	old.MakeNamespace(t, "staging")
	old.Apply(t, strings.NewReplacer("namespace: default", "namespace: staging", "8090", "8091", "{accessModes", "{storageClassName: fast, accessModes").
		Replace(scenario.SiteWithVolume))
	old.AwaitPod(t, "staging", "app=site", scenario.PodUp)
	store.SaveWithVolumes(t, old, 2)
	old.RunBlock(t, "data.md", "refresh-staging", scenario.Placeholders{"prod/data", "default/pages", "staging/data", "staging/pages"})
	old.AwaitOutputWithin(t, scenario.PodUp, "curl -s -m 5 http://"+old.Address+":8091", "moved")
	old.AwaitOutput(t, "ls -d /mnt/fast/kelp-storage/*_staging_pages /mnt/fast/kelp-storage/.trash/*/data | wc -l", "2")
	store.SaveWithVolumes(t, old, 2)
	old.AwaitNoFinding(t, "warning", "staging/pages")
	token := old.ServerToken(t)
	scenario.Destroy(t, old)

	s, _ := store.Recover(t, "one-disk", token)
	s.AwaitOutputWithin(t, scenario.VolumesBack, "kelp volume list | grep -c 'has no directory /mnt/fast.*--dir default'", "2")
	s.MustShell(t, "test ! -e /mnt/fast; kelp volume restore default/pages --dir default")
	s.AwaitSite(t, "moved")
	s.MountDisk(t, "/mnt/fast", "600M")
	s.AwaitOutputWithin(t, scenario.VolumesBack, "curl -s -m 5 http://"+s.Address+":8091", "moved")
	s.AwaitOutput(t, "cat /mnt/fast/kelp-storage/*_staging_pages/index.html", "moved")

	s.MustShell(t, "kelp kubectl -n staging scale deployment site --replicas=0; kelp kubectl -n staging wait --for=delete pod --all; umount /mnt/fast")
	s.AwaitDiagnosis(t, scenario.PodUp, "problem", "/mnt/fast", "is not mounted")
	s.CheckError(t, "is not mounted", "volume", "restore", "staging/pages")
	s.MustShell(t, `test -z "$(ls -A /mnt/fast)"; mount -o loop /var/lib/kubelet/disk /mnt/fast`)
	// The script deletes the binary, which test hosts have as a mount.
	s.MustShell(t, "cd /root; kelp packaging .; cp "+hosts.KelpPath+" .; umount -l "+hosts.KelpPath+"; install kelp kelp-killall.sh /usr/local/bin")
	expectIn(t, s.MustShell(t, "sh /root/kelp-uninstall.sh --yes 2>&1"), "will delete the volume /mnt/fast/kelp-storage/pvc-")
	s.AwaitOutput(t, "ls -A /mnt/fast", "lost+found")
}
