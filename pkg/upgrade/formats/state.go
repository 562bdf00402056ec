package formats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/version"
)

const (
	// document has the format of the cluster state.
	document = "format"
	// confirmedDir has the format that each server has confirmed, by its name.
	confirmedDir = document + "/servers"
	// longestPause is the longest time between two checks whether all servers are upgraded.
	longestPause = time.Minute
)

// Migrator migrates the cluster state, on a server.
type Migrator struct {
	Config    config.Config
	Documents *state.Store
	// Datastore connects to the datastore.
	Datastore func(urls ...string) (*clientv3.Client, error)
	// API returns a client of the Kubernetes API.
	API func() (kubernetes.Interface, error)
	// Snapshot saves a snapshot that the previous version can restore, if this one is new here. The
	// format is that of the cluster state.
	Snapshot func(ctx context.Context, format int) error
	// HasPodSecurityDefault reports whether a level of Pod Security applies to namespaces without a label.
	HasPodSecurityDefault func() (bool, error)

	waiting atomic.Pointer[[]string] // servers that have not confirmed this format
}

// Format returns the format of the cluster state, 0 if the datastore is empty. It returns an
// UnsupportedError for a newer or unknown one, and writes nothing.
func (m *Migrator) Format(ctx context.Context) (int, error) {
	text, err := state.Get[json.RawMessage](ctx, m.Documents, document)
	if err != nil {
		return 0, err
	}
	if text != nil {
		var n datadir.Number
		err := json.Unmarshal(text, &n)
		return n.Format, n.Check("the cluster state", err, "run the kelp that wrote it, or a newer one; to go back to this version, restore a snapshot from before the upgrade")
	}
	for _, sign := range []struct {
		key    string
		format int
	}{{encryptionKey1, 1}, {"/kelp/" + progressDocument1, 1}, {serverKeysKey1, 1}, {serverTokenKey1, 1}, {"/registry/namespaces/kube-system", 2}} {
		if found, err := m.read(ctx, sign.key); err != nil || len(found) > 0 {
			return sign.format, err
		}
	}
	return datadir.Empty, nil
}

// Prepare saves a snapshot, and adds to the cluster state what this version needs. It must be
// called before anything else uses the datastore.
func (m *Migrator) Prepare(ctx context.Context) error {
	var format int
	var unsupported *datadir.UnsupportedError
	if err := poll.Forever(ctx, func(ctx context.Context) (err error) { // a read fails while etcd elects a leader
		if format, err = m.Format(ctx); errors.As(err, &unsupported) {
			return nil
		}
		return err
	}); err != nil {
		return err
	}
	if unsupported != nil {
		return unsupported
	}
	if format == datadir.Empty {
		return m.writeNumber(ctx)
	}
	if err := m.Snapshot(ctx, format); err != nil && format < datadir.Current {
		return fmt.Errorf("save snapshot before the migration of format %d: %w", format, err)
	} else if err != nil {
		log.G(ctx).WithError(err).Warn("failed to save a snapshot of the data of the previous version")
	}
	return m.each(format, func(s migration) error {
		if s.state == nil {
			return nil
		}
		return s.state(ctx, m)
	})
}

// Run migrates objects of the API. When all servers have confirmed this version, it deletes the old
// form of the cluster state and writes its number. It returns when ctx ends.
func (m *Migrator) Run(ctx context.Context) error {
	err := poll.Retry(ctx, "", poll.Backoff{Min: time.Second, Max: longestPause}, func(ctx context.Context) error {
		done, err := m.step(ctx)
		if err == nil && !done {
			return errors.New("migration waits for other servers")
		}
		return poll.Permanent(err)
	})
	if err != nil && ctx.Err() == nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// step does what is possible now, and reports whether the migration is complete.
func (m *Migrator) step(ctx context.Context) (done bool, err error) {
	format, err := m.Format(ctx)
	if err != nil || format == datadir.Current {
		m.waiting.Store(nil)
		return err == nil, err
	}
	client, err := m.API()
	if err != nil {
		return false, err
	}
	// Servers with the previous version may have changed the old form since the last step.
	if err := m.each(format, func(s migration) error {
		if s.state != nil {
			if err := s.state(ctx, m); err != nil {
				return err
			}
		}
		if s.objects == nil {
			return nil
		}
		return s.objects(ctx, m, client)
	}); err != nil {
		return false, err
	}
	waiting, err := m.unconfirmed(ctx, client)
	if m.waiting.Store(&waiting); err != nil || len(waiting) > 0 {
		return false, err
	}
	if err := m.each(format, func(s migration) error {
		if s.cleanState == nil {
			return nil
		}
		return s.cleanState(ctx, m, client)
	}); err != nil {
		return false, err
	}
	if err := m.writeNumber(ctx); err != nil {
		return false, err
	}
	log.G(ctx).WithField("version", datadir.Current).Info("migrated cluster state to the current format")
	return true, nil
}

// unconfirmed records whether this server has confirmed this version, and returns the servers that
// have not.
func (m *Migrator) unconfirmed(ctx context.Context, client kubernetes.Interface) ([]string, error) {
	own, err := datadir.Format(m.Config.Paths())
	if err != nil {
		return nil, err
	}
	if err := state.Update(ctx, m.Documents, confirmedDir+"/"+m.Config.Node.Name, func(format *int) error {
		*format = own
		return nil
	}); err != nil {
		return nil, err
	}
	confirmed, err := state.List[int](ctx, m.Documents, confirmedDir)
	machines, listErr := registry.List(ctx, m.Documents)
	nodes, nodesErr := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: labels.ControlPlane})
	if err := errors.Join(err, listErr, nodesErr); err != nil {
		return nil, fmt.Errorf("list servers: %w", err)
	}
	servers := []string{m.Config.Node.Name}
	for _, n := range nodes.Items { // servers with format 1 are not in the registry
		if !slices.ContainsFunc(machines, func(r registry.Machine) bool { return r.Name == n.Name }) {
			servers = append(servers, n.Name)
		}
	}
	for _, r := range machines {
		if r.Role == registry.Server && r.State == registry.Joined {
			servers = append(servers, r.Name)
		}
	}
	slices.Sort(servers)
	return slices.DeleteFunc(slices.Compact(servers), func(name string) bool { return confirmed[name] >= datadir.Current }), nil
}

// StatusMessage returns the format, or the servers that the migration waits for.
func (m *Migrator) StatusMessage() string {
	if waiting := m.waiting.Load(); waiting != nil && len(*waiting) > 0 {
		return fmt.Sprintf("keeping data of the previous format until these servers are upgraded or removed: %s", strings.Join(*waiting, ", "))
	}
	return fmt.Sprintf("format %d", datadir.Current)
}

func (m *Migrator) each(format int, do func(migration) error) error {
	for _, s := range migrationsFrom(format) {
		if err := do(s); err != nil {
			return fmt.Errorf("migrate cluster state to format %d: %w", s.to, err)
		}
	}
	return nil
}

func (m *Migrator) writeNumber(ctx context.Context) error {
	return state.Update(ctx, m.Documents, document, func(n *datadir.Number) error {
		if n.Format < datadir.Current {
			*n = datadir.Number{Format: datadir.Current, Kelp: version.Version}
		}
		return nil
	})
}
