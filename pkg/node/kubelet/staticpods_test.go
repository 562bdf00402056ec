package kubelet

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/health"
)

func TestLeftoverFilesOfStaticPodsAreWarnings(t *testing.T) {
	t.Parallel()
	const pod = "apiVersion: v1\nkind: Pod\nmetadata: {%s}\nspec: {containers: [{name: c, image: i}]}\n"
	for name, c := range map[string]struct {
		metadata map[string]string // by file
		want     string            // the cause, without the directory
	}{
		"different pods": {metadata: map[string]string{"a.yaml": "name: a", "b": "name: b", "c.yaml": "name: a, namespace: other"}},
		"hidden copy":    {metadata: map[string]string{"web.yaml": "name: web", ".web.yaml.bak": "name: web"}},
		"copy": {
			map[string]string{"web.yaml": "name: web", "web.yaml.bak": "name: web"},
			"several files define the static pod default/web-one: the kubelet uses web.yaml.bak, and ignores web.yaml",
		},
		"default namespace": {
			map[string]string{"a.yaml": "name: web", "b.yaml": "name: web, namespace: default", "c.yaml": "name: web"},
			"several files define the static pod default/web-one: the kubelet uses c.yaml, and ignores a.yaml and b.yaml",
		},
		"disabled": {
			map[string]string{"web.yaml.disabled": "name: web"},
			"the kubelet runs the static pod default/web-one from web.yaml.disabled, although the name ends in .disabled",
		},
		"copy of a renamed pod": {
			map[string]string{"web.yaml": "name: new", "web.yaml.BAK": "name: old"},
			"the kubelet runs the static pod default/old-one from web.yaml.BAK, although the name ends in .BAK",
		},
	} {
		dir := t.TempDir()
		for file, metadata := range c.metadata {
			writeInput(t, filepath.Join(dir, file), fmt.Sprintf(pod, metadata))
		}
		tracker := health.NewTracker("kubelet")
		health.Report(tracker.Context(t.Context()), health.InputIgnored, checkStaticPods(dir, "one"))
		var causes []string
		for _, p := range tracker.Problems() {
			causes = append(causes, strings.ReplaceAll(p.Cause, dir+"/", ""))
			if p.Code != "static-pod-leftover" || p.Severity != health.Warning {
				t.Errorf("%s: got the %s %s", name, p.Severity, p.Code)
			}
		}
		if got := strings.Join(causes, "\n"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
