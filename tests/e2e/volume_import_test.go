//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

func TestVolumeIsImportedSharedAndGrown(t *testing.T) {
	s := scenario.SharedServer(t)
	s.Namespace(t, "imported")
	shared := strings.NewReplacer("keep", "imported", "ReadWriteOnce", "ReadWriteMany").Replace(scenario.PodWithVolume)
	claim, _, _ := strings.Cut(shared, "---")
	s.MustWriteFile(t, "/root/imported/page", "hello")
	s.CheckError(t, "create it first", "volume", "import", "imported/disk", "/root/imported")
	s.Apply(t, claim)
	s.RunBlock(t, "applications.md", "volumes-import", scenario.Placeholders{"shop/data", "imported/disk", "/srv/shop", "/root/imported"})
	s.AwaitEvent(t, "imported", "disk", "all its pods run on node "+s.Name)
	for _, pod := range []string{"one", "two"} {
		s.Apply(t, fmt.Sprintf(shared, pod))
		s.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl -n imported exec "+pod+" -- cat /data/page", "hello")
	}

	const shape = `kelp kubectl -n imported get pvc disk -o jsonpath='{.status.capacity.storage} {.status.accessModes[0]}'`
	s.MustKubectl(t, "-n", "imported", "patch", "pvc", "disk", "-p", `{"spec": {"resources": {"requests": {"storage": "2Gi"}}}}`)
	s.AwaitOutput(t, shape, "2Gi ReadWriteMany")

	s.MustKubectl(t, "-n", "imported", "exec", "one", "--", "rm", "/data/page")
	s.CheckError(t, "is in use", "volume", "import", "imported/disk", "/root/imported")
	if out := s.MustShell(t, "kelp volume list -n imported"); strings.Contains(out, "import failed") {
		t.Errorf("a refused import counts as a problem of the volume:\n%s", out)
	}
	s.MustShell(t, "tar -C /root/imported -cz . | kelp volume import imported/disk - --replace; kelp volume purge imported/disk")
	s.AwaitOutputWithin(t, 2*scenario.PodUp, "kelp kubectl -n imported exec two -- cat /data/page", "hello")

	s.MustKubectl(t, "-n", "imported", "delete", "pod,pvc", "--all")
	s.AwaitOutput(t, "kelp volume list --deleted -n imported -o name | wc -l", "1")
	s.MustShell(t, "kelp volume undelete imported/disk")
	s.AwaitOutput(t, shape, "2Gi ReadWriteMany")
}
