package restore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/rotation"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/cluster/users"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/version"
)

// liveCluster is a server with the agent worker, whose datastore runs.
type liveCluster struct {
	t         *testing.T
	cfg       config.Config
	client    *clientv3.Client
	documents *state.Store
	tokens    *token.Store
}

func newLiveCluster(t *testing.T) liveCluster {
	built := version.KubernetesVersion // tests are built without one
	version.KubernetesVersion = "v1.37.2"
	t.Cleanup(func() { version.KubernetesVersion = built })
	c := liveCluster{t: t, cfg: newServer(t), client: kinetest.Start(t)()}
	c.documents = documentsOf(c.cfg, c.client)
	c.tokens = token.NewStore(c.cfg, c.documents)
	namespace, err := encodeObject(&corev1.Namespace{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}, ObjectMeta: metav1.ObjectMeta{UID: "id"}})
	c.must(err)
	isNew := clientv3.Compare(clientv3.ModRevision(clusterKey), "=", 0)
	_, err = c.client.Txn(t.Context()).If(isNew).Then(clientv3.OpPut(clusterKey, string(namespace))).Commit()
	c.must(errors.Join(err, c.tokens.Publish(t.Context())))
	c.join("worker")
	return c
}

func documentsOf(cfg config.Config, client *clientv3.Client) *state.Store {
	return state.New(state.Options{Connect: func() (*clientv3.Client, error) { return client, nil }, Paths: cfg.Paths()})
}

func (c liveCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c liveCluster) join(name string) {
	c.must(registry.Register(c.t.Context(), c.documents, registry.Request{Name: name, Role: registry.Agent, Key: name}, noon))
}

func (c liveCluster) save(name string) string {
	from := save.SourceOf(c.cfg)
	from.Datastore, from.ConfigFile = testDatastore{backup.DatastoreOf(c.cfg), c.client}, c.t.TempDir()+"/config.yaml"
	e, err := save.Offline(c.t.Context(), from, name)
	c.must(err)
	return e.Location
}

// spare returns a new machine with the current token.
func (c liveCluster) spare() config.Config {
	text, err := os.ReadFile(c.cfg.Paths().TokenFile)
	c.must(err)
	cfg := machine(c.t)
	cfg.Token = strings.TrimSpace(string(text))
	return cfg
}

func (c liveCluster) restore(on config.Config, file string) Record {
	c.t.Helper()
	r, err := Run(c.t.Context(), on, file, Options{Source: file, ConfigFile: c.t.TempDir() + "/config.yaml", TakeOver: true})
	c.must(err)
	for _, old := range r.Kept { // the next restore can be in the same second
		c.must(os.RemoveAll(old))
	}
	return r
}

func TestRevocationsComeFromLaterSnapshotsOrTheDatastore(t *testing.T) {
	c := newLiveCluster(t)
	ctx, spare, file := t.Context(), c.spare(), c.save("first")
	c.join("visitor")
	_, rotateErr := c.tokens.Rotate(ctx, token.Server, 0)
	_, revokeErr := users.Revoke(ctx, c.documents, "alice")
	c.must(errors.Join(rotateErr, revokeErr, registry.Evict(ctx, c.documents, "worker", noon), registry.Evict(ctx, c.documents, "visitor", noon)))
	later := c.save("second")
	rotated, _, err := token.FromConfig(c.spare())
	c.must(err)

	check := func(source string) {
		r := c.restore(spare, file)
		const want = "Revoked after the snapshot, and still invalid: token server; evicted machine worker; certificates of user alice."
		if r.Revoked.String() != want || !HasLostMachines(spare.Paths()) {
			t.Errorf("%s: got %q", source, r.Revoked)
		}
		c.must(backup.DatastoreOf(spare).ReadStopped(ctx, "", func(ctx context.Context, _ *datastore.Datastore, client *clientv3.Client) error {
			documents := documentsOf(spare, client)
			machines, err := registry.List(ctx, documents)
			if len(machines) != 2 || slices.ContainsFunc(machines, func(m registry.Machine) bool { return m.State != registry.Evicted }) {
				return fmt.Errorf("%s: the machines are %+v, %v", source, machines, err)
			}
			record, err := token.NewStore(spare, documents).Get(ctx, rotated.ID)
			return errors.Join(err, record.Check(rotated.Secret, time.Now()))
		}))
	}
	check("a later snapshot")
	c.must(os.WriteFile(spare.Paths().TokenFile, []byte(rotated.Text()), 0o600)) // as the first start does
	c.must(token.Check(spare))
	c.must(os.Remove(later))
	check("the datastore")
	c.must(os.WriteFile(spare.Paths().SQLiteFile, []byte("damaged"), 0o600))
	check("the snapshot before the last restore")
}

func TestNewMachineDistrustsTheCAsThatALaterSnapshotDistrusts(t *testing.T) {
	c := newLiveCluster(t)
	ctx, paths, spare, file := t.Context(), c.cfg.Paths(), c.spare(), c.save("first")
	follower := rotation.Follower{Paths: paths, Documents: c.documents, Adopt: pki.New(c.cfg).Adopt, Restart: func() {}}
	_, err := rotation.Rotate(ctx, paths, c.documents, nil, time.Now())
	c.must(errors.Join(err, follower.CatchUp(ctx)))
	_, err = rotation.Distrust(ctx, paths, c.documents)
	c.must(errors.Join(err, follower.CatchUp(ctx)))
	c.save("second")

	r := c.restore(spare, file)
	want, err := pki.ClusterHash(paths)
	c.must(err)
	if got, err := pki.ClusterHash(spare.Paths()); got != want || !r.Revoked.CAs {
		t.Errorf("the CA hash is %s, want %s; %+v, %v", got, want, r.Revoked, err)
	}
	c.must(token.Check(spare))
	c.must(backup.DatastoreOf(spare).ReadStopped(ctx, "", func(ctx context.Context, _ *datastore.Datastore, client *clientv3.Client) error {
		_, err := state.CheckSealed(ctx, documentsOf(spare, client))
		return err
	}))
}
