//go:build e2e && release

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The last release stores the former default of snapshots.volumes, and runs the rehearsal of this version.
func TestReleaseBeginsToUploadVolumes(t *testing.T) {
	scenario.NeedHosts(t, 2)
	bucket := scenario.BootBucket(t)
	s := lastRelease.boot(t, "uploads", "server", scenario.SiteLabel+"disable: [helm, metrics-server]\n"+bucket.Config())
	s.MustWriteFile(t, "/etc/ssl/certs/ca-certificates.crt", bucket.MustShell(t, "cat /etc/db/ca.crt")+"\n")
	s.MustStartKelp(t)
	bucket.CreateSecret(t, s)
	s.Apply(t, scenario.SiteWithVolume)
	s.WriteSite(t, "saved")
	s.MustKubectl(t, "exec", "deployment/site", "--", "dd", "if=/dev/zero", "of=/data/large", "bs=1M", "count=12")

	out := s.MustShell(t, "kelp upgrade --sha256=$(sha256sum "+newKelp+" | cut -c-64) "+newKelp+" >/root/upgrade 2>&1 || { cat /root/upgrade; exit 1; }; cat /root/upgrade")
	t.Log(out)
	expectIn(t, out, "the bucket will now also receive 1 volume with 12", "accepts the configuration and the data")
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp snapshot save --no-wait | grep -o 'volumes: 1'", "volumes: 1")
}
