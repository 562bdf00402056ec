package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestDataThatDiesWithItsPodGetsOneWarning(t *testing.T) {
	t.Parallel()
	const emptyDir = "pods/u/volumes/kubernetes.io~empty-dir/data"
	id := strings.Repeat("a", 64)
	type pod = corev1.Pod
	asIs := func(*pod, *imageVolumes) {}
	restarted := func(p *pod, v *imageVolumes) {
		v.created = time.Now().Add(time.Hour)
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodInitialized, Status: corev1.ConditionTrue}}
	}
	for name, c := range map[string]struct {
		source, path string
		change       func(*pod, *imageVolumes)
		want         int
	}{
		"emptyDir":       {emptyDir, "/db", asIs, 1},
		"subPath":        {"pods/u/volume-subpaths/data/c/0", "/db/", asIs, 1},
		"no volume":      {"containers/" + id + "/volumes/" + id, "/db", asIs, 1},
		"claim":          {"pods/u/volumes/kubernetes.io~local-volume/pvc-1", "/db", asIs, 0},
		"cache":          {emptyDir, "/var/cache/db", asIs, 0},
		"only old files": {emptyDir, "/db", func(_ *pod, v *imageVolumes) { v.created = time.Now().Add(time.Hour) }, 0},
		"restarted":      {emptyDir, "/db", restarted, 1},
		"Job":            {emptyDir, "/db", func(p *pod, _ *imageVolumes) { p.Spec.RestartPolicy = corev1.RestartPolicyNever }, 0},
		"silenced":       {emptyDir, "/db", func(p *pod, _ *imageVolumes) { p.Annotations = map[string]string{alertsAnnotation: "false"} }, 0},
	} {
		dir := filepath.Join(t.TempDir(), c.source)
		must(t, os.MkdirAll(dir, 0o700))
		must(t, os.WriteFile(filepath.Join(dir, "table"), []byte("row"), 0o600))
		var p pod
		p.Spec.RestartPolicy = corev1.RestartPolicyAlways
		p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}
		v := imageVolumes{paths: []string{c.path}, mounts: []runtimeMount{{dir, c.path}}}
		c.change(&p, &v)
		if got := problemsOfEphemeral([]pod{p, p}, []imageVolumes{v}); len(got) != c.want {
			t.Errorf("%s: got %v, want %d warnings", name, got, c.want)
		}
	}
}
