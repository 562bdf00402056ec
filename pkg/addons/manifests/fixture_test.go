package manifests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/config"
)

// fakeCluster implements cluster in memory.
type fakeCluster struct {
	mu       sync.Mutex
	objects  map[string]string // label v of each object, by reference
	stored   map[string]Addon  // by name
	reports  []string          // messages of reportAddon
	requests []string          // kinds of applied (+) and deleted (-) objects in order
	errors   map[string]error  // errors of apply and delete, by reference
	edits    map[string]*edit  // by reference
	err      error             // error of all methods for Addons
	holding  []Ref             // result of holders
	inputs   []Ref             // of each holder
	releases string            // namespace of the release of each holder
	unknown  error             // error of holders
	largest  int               // maximum number of objects in an Addon, if it is not 0
	crash    bool              // reportAddon fails
}

func (c *fakeCluster) startPass() {}

func (c *fakeCluster) resolve(o *unstructured.Unstructured) (Ref, error) {
	if o.GetNamespace() == "" && o.GetKind() != "Namespace" {
		o.SetNamespace("default")
	}
	return refOf(o), nil
}

func (c *fakeCluster) apply(_ context.Context, o *unstructured.Unstructured) (Ref, error) {
	r, _ := c.resolve(o)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests = append(c.requests, "+"+o.GetKind())
	if err := c.errors[r.String()]; err != nil {
		return Ref{}, err
	}
	c.objects[r.String()] = o.GetLabels()["v"]
	delete(c.edits, r.String())
	return r, nil
}

func (c *fakeCluster) check(_ context.Context, o *unstructured.Unstructured) error {
	r, _ := c.resolve(o)
	return c.errors[r.String()]
}

func (c *fakeCluster) version(_ context.Context, r Ref) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.objects[r.String()], nil
}

func (c *fakeCluster) stateOf(_ context.Context, r Ref) objectState {
	if _, exists := c.objects[r.String()]; !exists {
		return objectMissing
	}
	if c.edits[r.String()] != nil {
		return objectChanged
	}
	return objectUnedited
}

func (c *fakeCluster) editOf(_ context.Context, o *unstructured.Unstructured) (*edit, error) {
	name := refOf(o).String()
	if err := c.errors[name]; err != nil {
		return nil, err
	}
	return c.edits[name], nil
}

func (c *fakeCluster) delete(_ context.Context, r Ref, _ Addon) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.errors[r.String()]; err != nil {
		return err
	}
	c.requests = append(c.requests, "-"+r.Kind)
	delete(c.objects, r.String())
	return nil
}

func (c *fakeCluster) holders(context.Context) (map[Ref]holder, error) {
	holders := map[Ref]holder{}
	for r := range objectsOf(c.holding) {
		holders[r] = holder{releaseNamespace: c.releases, inputs: c.inputs}
	}
	return holders, c.unknown
}

func (c *fakeCluster) addons(context.Context) (map[string]Addon, error) {
	return maps.Clone(c.stored), c.err
}

func (c *fakeCluster) addonsForPruning(ctx context.Context, _ string) (map[string]Addon, error) {
	return c.addons(ctx)
}

func (c *fakeCluster) saveAddon(_ context.Context, a Addon) error {
	if c.largest > 0 && len(a.Objects) > c.largest {
		return errors.New("request is too large")
	}
	if c.err == nil {
		c.stored[a.Name] = a
	}
	return c.err
}

func (c *fakeCluster) reportAddon(_ context.Context, a Addon, message string) error {
	if c.crash {
		return context.Canceled
	}
	if c.err != nil {
		return c.err
	}
	c.stored[a.Name] = a
	c.reports = append(c.reports, fmt.Sprintf("%s %s: %s", a.File, a.State, message))
	return nil
}

func (c *fakeCluster) deleteAddon(_ context.Context, name string) error {
	delete(c.stored, name)
	return c.err
}

// fixture is a server with its manifests directory and the cluster.
type fixture struct {
	t          *testing.T
	cfg        config.Config
	dir        string
	reconciler *Reconciler
	cluster    *fakeCluster
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	return newSerialFixture(t)
}

// newSerialFixture is for tests that start processes. For a moment, these have the files open that
// other tests write.
func newSerialFixture(t *testing.T) *fixture {
	f := &fixture{t: t, cluster: &fakeCluster{objects: map[string]string{}, stored: map[string]Addon{}, errors: map[string]error{}}}
	return f.server("one")
}

// server returns another server of the same cluster.
func (f *fixture) server(name string) *fixture {
	f.t.Helper()
	cfg := config.Default()
	cfg.DataDir, cfg.Node.Name = f.t.TempDir(), name
	other := &fixture{t: f.t, cfg: cfg, dir: cfg.Paths().Manifests, cluster: f.cluster}
	if err := os.MkdirAll(other.dir, 0o700); err != nil {
		f.t.Fatal(err)
	}
	other.restart()
	return other
}

// usePackaged makes the server apply the packaged manifests instead of its own.
func (f *fixture) usePackaged(disabled ...string) {
	f.t.Helper()
	cfg := completed(f.t, func(c *config.Config) { c.Components.Disable = disabled })
	if err := os.MkdirAll(cfg.Paths().Manifests, 0o700); err != nil {
		f.t.Fatal(err)
	}
	f.reconciler = NewPackaged(cfg, "").Reconciler
	f.reconciler.cluster, f.reconciler.done = f.cluster, map[string]Addon{}
}

// restart replaces the Reconciler like a restart of kelp.
func (f *fixture) restart() {
	f.reconciler = New(f.cfg, "")
	f.reconciler.cluster, f.reconciler.done = f.cluster, map[string]Addon{}
}

// write writes documents to a file, or removes it if there are none. An object is
// Kind/name=version.
func (f *fixture) write(file string, documents ...string) {
	f.t.Helper()
	path := filepath.Join(f.dir, file)
	if len(documents) == 0 {
		if err := os.Remove(path); err != nil {
			f.t.Fatal(err)
		}
		return
	}
	var text strings.Builder
	for _, doc := range documents {
		kind, rest, isObject := strings.Cut(doc, "/")
		name, version, _ := strings.Cut(rest, "=")
		if !isObject {
			text.WriteString("---\n" + doc + "\n")
			continue
		}
		fmt.Fprintf(&text, "---\napiVersion: v1\nkind: %s\nmetadata: {name: %s, labels: {v: %q}}\n", kind, name, version)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		f.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// pass runs a pass and reports whether something must be retried.
func (f *fixture) pass() (incomplete bool) {
	f.t.Helper()
	f.cluster.reports, f.cluster.requests = nil, nil
	files, err := f.reconciler.source.read()
	if err != nil {
		f.t.Fatal(err)
	}
	incomplete, err = f.reconciler.reconcile(f.t.Context(), files)
	if err != nil && f.cluster.err == nil {
		f.t.Fatal(err)
	}
	return incomplete
}

// wantObjects compares the objects in the cluster with Kind namespace/name=version.
func (f *fixture) wantObjects(want ...string) {
	f.t.Helper()
	var got []string
	for r, v := range f.cluster.objects {
		got = append(got, strings.Replace(r, "default/", "", 1)+"="+v)
	}
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		f.t.Errorf("objects in the cluster (-want +got):\n%s", diff)
	}
}

func (f *fixture) wantReports(want ...string) {
	f.t.Helper()
	if diff := cmp.Diff(want, f.cluster.reports); diff != "" {
		f.t.Errorf("reports (-want +got):\n%s", diff)
	}
}
