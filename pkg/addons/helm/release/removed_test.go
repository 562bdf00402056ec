package release

import (
	"strings"
	"testing"

	v1 "helm.sh/helm/v4/pkg/release/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const (
	storedConfig = "# Source: config.yaml\n{apiVersion: v1, kind: ConfigMap}"
	storedScrape = "{apiVersion: monitor.test/v1, kind: Scrape}"
)

var kindsOfToday = servedKinds{
	versions: map[schema.GroupKind][]string{{Kind: "ConfigMap"}: {"v1"}, {Group: "batch", Kind: "CronJob"}: {"v1"}},
	silent:   []string{"down.test"},
}

func TestStoredManifestFollowsRemovedKinds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, stored, want string }{
		{"nothing is gone", "---\n" + storedConfig + "\n---\n# empty", "---\n" + storedConfig + "\n---\n# empty"},
		{"a kind is gone", storedScrape + "\n---\n" + storedConfig, storedConfig},
		{"a version is gone", "{apiVersion: batch/v1beta1, kind: CronJob}", "apiVersion: batch/v1\nkind: CronJob"},
		{"in a list", "{apiVersion: v1, kind: List, items: [" + storedScrape + ", {apiVersion: v1, kind: ConfigMap}]}", "apiVersion: v1\nkind: ConfigMap"},
		{"its server is down", "{apiVersion: down.test/v1, kind: Pool}", "{apiVersion: down.test/v1, kind: Pool}"},
	} {
		if got := strings.TrimSpace(kindsOfToday.adapt(c.stored)); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestHookOfRemovedKindIsDropped(t *testing.T) {
	t.Parallel()
	rel := &v1.Release{Manifest: storedConfig, Hooks: []*v1.Hook{{Manifest: storedScrape}, {Manifest: storedConfig}}}
	if !kindsOfToday.adaptRelease(rel) || len(rel.Hooks) != 1 || rel.Hooks[0].Manifest != storedConfig {
		t.Errorf("the hooks are %+v", rel.Hooks)
	}
	if kindsOfToday.adaptRelease(rel) {
		t.Error("a repetition has changed the revision")
	}
}
