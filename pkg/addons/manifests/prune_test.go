package manifests

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
)

func TestEmptyFileKeepsItsObjects(t *testing.T) {
	f := newFixture(t)
	f.write("db.yaml", "PersistentVolumeClaim/data=1")
	f.pass()
	for _, text := range []string{"", "\n"} {
		must(t, os.WriteFile(filepath.Join(f.dir, "db.yaml"), []byte(text), 0o600))
		must(t, os.WriteFile(filepath.Join(f.dir, "new.yaml"), []byte(text), 0o600))
		f.pass()
		f.wantObjects("PersistentVolumeClaim data=1")
		f.wantStates("db.one=Failed", "new.one=Applied")
	}
	f.write("db.yaml", "# the objects are commented out")
	f.pass()
	f.wantObjects()
}

func TestFileIsNotAppliedWhileItIsWritten(t *testing.T) {
	f := newFixture(t)
	f.write("db.yaml", "ConfigMap/a=1", "PersistentVolumeClaim/data=1")
	f.pass()
	f.write("db.yaml", "ConfigMap/a=2")
	f.write("other.yaml", "ConfigMap/b=1")
	writer, err := os.OpenFile(filepath.Join(f.dir, "db.yaml"), os.O_WRONLY|os.O_APPEND, 0)
	must(t, err)
	if !f.pass() {
		t.Error("no retry of a file that is being written")
	}
	f.wantObjects("ConfigMap a=1", "ConfigMap b=1", "PersistentVolumeClaim data=1")
	f.wantStates("db.one=Applying", "other.one=Applied")
	must(t, writer.Close())
	f.pass()
	f.wantObjects("ConfigMap a=2", "ConfigMap b=1")
}

// busyCluster calls a function while it applies an object.
type busyCluster struct {
	*fakeCluster
	meanwhile func()
}

func (c busyCluster) apply(ctx context.Context, o *unstructured.Unstructured) (Ref, error) {
	c.meanwhile()
	return c.fakeCluster.apply(ctx, o)
}

func TestDirectoryIsReadAgainBeforeObjectsAreDeleted(t *testing.T) {
	const claim = "PersistentVolumeClaim/data=1"
	for name, c := range map[string]struct {
		before    []string
		meanwhile func(*fixture)
	}{
		"the file returns":   {nil, func(f *fixture) { f.write("db.yaml", claim) }},
		"the object returns": {[]string{"# nothing"}, func(f *fixture) { f.write("db.yaml", claim) }},
		"it is in a new one": {nil, func(f *fixture) { f.write("new.yaml", claim) }},
		"another directory": {nil, func(f *fixture) {
			must(f.t, os.Rename(f.dir, f.dir+".old"))
			f.write("other.yaml", "ConfigMap/b=1")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.write("db.yaml", claim)
			f.pass()
			f.write("db.yaml", c.before...)
			f.write("other.yaml", "ConfigMap/b=1")
			f.reconciler.cluster = busyCluster{f.cluster, func() { c.meanwhile(f) }}
			f.pass()
			f.wantObjects("ConfigMap b=1", "PersistentVolumeClaim data=1")
			f.reconciler.cluster = f.cluster
			f.pass()
			f.wantObjects("ConfigMap b=1", "PersistentVolumeClaim data=1")
		})
	}
}

func TestObjectsThatMayHaveMovedToAnInvalidFileAreKept(t *testing.T) {
	f := newFixture(t)
	f.write("old.yaml", "PersistentVolumeClaim/data=1")
	f.write("other.yaml", "PersistentVolumeClaim/cache=1")
	f.pass()
	f.write("new.yaml", "kind: PersistentVolumeClaim\nmetadata: {name: data")
	f.write("old.yaml")
	f.write("other.yaml")
	for range 2 { // the second pass does not parse the file again
		if !f.pass() {
			t.Error("no retry of a postponed deletion")
		}
		f.wantObjects("PersistentVolumeClaim data=1")
	}
	f.write("new.yaml")
	must(t, os.Symlink("missing", filepath.Join(f.dir, "new.yaml")))
	f.pass()
	f.wantObjects("PersistentVolumeClaim data=1")
	f.write("new.yaml")
	f.pass()
	f.wantObjects()
}

func TestFileThatIsOnlyHiddenKeepsItsObjects(t *testing.T) {
	for name, hide := range map[string]func(*fixture){
		"renamed to its skip file": func(f *fixture) {
			must(f.t, os.Rename(filepath.Join(f.dir, "apps/db.yaml"), filepath.Join(f.dir, "apps/db.yaml.skip")))
		},
		"its directory is now a link": func(f *fixture) {
			must(f.t, os.Rename(filepath.Join(f.dir, "apps"), f.dir+".apps"))
			must(f.t, os.Symlink(f.dir+".apps", filepath.Join(f.dir, "apps")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.write("apps/db.yaml", "PersistentVolumeClaim/data=1")
			f.pass()
			hide(f)
			f.pass()
			f.wantObjects("PersistentVolumeClaim data=1")
		})
	}
}

// Another version of kelp can have them in the manifest of a component.
func TestDisabledComponentKeepsNamespacesAndDefinitions(t *testing.T) {
	f := newFixture(t)
	a := Addon{Name: "gateway", File: "gateway.yaml", State: apis.AddonApplied, Objects: []Ref{
		{Version: "v1", Kind: "Namespace", Name: "sites"},
		{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition", Name: "routes.example.test"},
		{Version: "v1", Kind: "ConfigMap", Namespace: "sites", Name: "gateway"},
	}}
	f.cluster.stored[a.Name] = a
	f.usePackaged("gateway")
	f.pass()
	if requests := strings.Join(f.cluster.requests, ""); strings.Count(requests, "-") != 1 || !strings.Contains(requests, "-ConfigMap") {
		t.Errorf("want only the deletion of the ConfigMap in %s", requests)
	}
}

func TestFileWithTheNameOfAPackagedManifestIsKept(t *testing.T) {
	t.Parallel()
	cfg := completed(t, func(c *config.Config) { c.Components.Disable = []string{"coredns", "runtimes"} })
	dir := cfg.Paths().Manifests
	must(t, os.MkdirAll(dir, 0o700))
	for _, name := range []string{"gateway.yaml", "coredns.yaml", "runtimes.yaml", "runtimes.yaml.skip"} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(configMap), 0o600))
	}
	for range 2 { // the second start finds kelp's own copies, with other settings
		_, err := (&packaged{cfg: cfg}).read()
		must(t, err)
		cfg.Gateway.AccessLog = true
	}
	kept, err := filepath.Glob(filepath.Join(dir, "*.replaced-*"))
	if err != nil || len(kept) != 2 {
		t.Errorf("kept %v, %v; want gateway.yaml and coredns.yaml", kept, err)
	}
	for _, path := range append(kept, filepath.Join(dir, "runtimes.yaml")) {
		if text, err := os.ReadFile(path); string(text) != configMap {
			t.Errorf("%s has %q, %v", path, text, err)
		}
	}
}
