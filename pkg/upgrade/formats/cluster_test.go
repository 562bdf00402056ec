package formats

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/server/options/encryptionconfig"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/controlplane/secretsencryption"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

var errKilled = errors.New("the process was killed")

// cluster is the server of a fixture with its datastore running.
type cluster struct {
	*Migrator
	api       *fake.Clientset // with the objects of the datastore, after the first start
	snapshots []int           // the formats that were passed to Snapshot
	// writesLeft is the number of writes that succeed, to the datastore and to the API.
	writesLeft atomic.Int64
}

func openCluster(t *testing.T, format int) *cluster {
	t.Helper()
	cfg := formatstest.Unpack(t, format, formatstest.Server)
	must(t, MigrateDirectory(t.Context(), cfg))
	sockets, err := os.MkdirTemp("", "kine") // a short path
	must(t, err)
	paths := cfg.Paths()
	paths.KineSocket = filepath.Join(sockets, "kine.sock")
	ds := datastore.NewAt(cfg, paths)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := ds.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	c := &cluster{}
	c.writesLeft.Store(1 << 30)
	connect := func(...string) (*clientv3.Client, error) {
		return clientv3.New(clientv3.Config{Endpoints: ds.Endpoint().URLs, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(c.limit)}})
	}
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect() }, Paths: paths, Server: cfg.Node.Name})
	t.Cleanup(func() {
		_ = documents.Close()
		cancel()
		running.Wait()
		_ = os.RemoveAll(sockets)
	})
	must(t, poll.Until(ctx, 2*time.Minute, ds.Ready))
	c.Migrator = &Migrator{
		Config: cfg, Documents: documents, Datastore: connect, API: func() (kubernetes.Interface, error) { return c.api, nil },
		HasPodSecurityDefault: func() (bool, error) { return false, nil },
		Snapshot: func(_ context.Context, format int) error {
			c.snapshots = append(c.snapshots, format)
			return nil
		},
	}
	return c
}

func (c *cluster) limit(ctx context.Context, method string, req, res any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if strings.HasSuffix(method, "/Txn") && c.writesLeft.Add(-1) < 0 {
		return errKilled
	}
	return invoke(ctx, method, req, res, conn, opts...)
}

// start does what a server does up to its readiness, and reports whether the migration is complete.
func (c *cluster) start(t *testing.T) (done bool, err error) {
	t.Helper()
	if err := c.Prepare(t.Context()); err != nil {
		return false, err
	}
	if c.api == nil {
		c.api = fake.NewClientset(c.objects(t, "secrets/", "configmaps/", "clusterroles/kelp:", "clusterrolebindings/kelp:")...)
		c.api.PrependReactor("*", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
			return a.GetVerb() != "get" && a.GetVerb() != "list" && c.writesLeft.Add(-1) < 0, nil, errKilled
		})
	}
	return c.step(t.Context())
}

// objects reads objects as the API server does, with upstream's decryption and the cluster's keys.
func (c *cluster) objects(t *testing.T, prefixes ...string) (found []runtime.Object) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "encryption.yaml")
	must(t, secretsencryption.New(secretsencryption.Options{File: file, Documents: c.Documents, Datastore: c.Datastore}).Ensure(t.Context()))
	encryption, err := encryptionconfig.LoadEncryptionConfig(t.Context(), file, false, "test")
	must(t, err)
	for _, prefix := range prefixes {
		stored, err := c.read(t.Context(), "/registry/"+prefix, clientv3.WithPrefix())
		must(t, err)
		for _, kv := range stored {
			plain, _, err := encryption.Transformers[schema.GroupResource{Resource: "secrets"}].TransformFromStorage(t.Context(), kv.Value, value.DefaultContext(kv.Key))
			must(t, err)
			o, _, err := scheme.Codecs.UniversalDeserializer().Decode(plain, nil, nil)
			must(t, err)
			found = append(found, o)
		}
	}
	return found
}
