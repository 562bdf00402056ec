package manifests

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/health"
)

func TestPatchForUnknownManifestIsProblem(t *testing.T) {
	t.Parallel()
	tracker := health.NewTracker("test")
	health.Report(tracker.Context(t.Context()), health.InputIgnored, unknownPatches(map[string]string{"coredns.yaml": "", "traefik.yml": ""}))
	if got := tracker.Problems(); len(got) != 1 || got[0].Object != "key traefik.yml of the ConfigMap kube-system/packaged-components" {
		t.Errorf("got %v", got)
	}
}
