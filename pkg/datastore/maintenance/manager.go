package maintenance

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore/growth"
	"github.com/kelp-project/kelp/pkg/datastore/room"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// interval is the time between checks, retryInterval the time after a failed one.
	interval, retryInterval = 30 * time.Second, 3 * time.Second
	// requestTimeout is the limit for a request, except for compaction and defragmentation.
	requestTimeout = 5 * time.Second
	// lowDiskBytes and lowDiskPercent are the free space of the disk below which Ready fails. Both
	// must be undercut.
	lowDiskBytes, lowDiskPercent = 1 << 30, 5
)

// Options are the dependencies of a Manager.
type Options struct {
	// Connect returns a client of the datastore, or of the etcd member at urls.
	Connect func(urls ...string) (*clientv3.Client, error)
	// LocalURL is the URL of this server's own database.
	LocalURL string
	// Etcd is whether the datastore is etcd.
	Etcd bool
	// Dir is a directory on the disk of the database, empty if that is on another machine.
	Dir string
	// Room and Growth are those of this server's database. Both are nil for a database without them.
	Room   *room.Guard
	Growth *growth.Meter
}

// Manager monitors and maintains a datastore.
type Manager struct {
	opts Options
	now  func() time.Time

	mu        sync.Mutex
	usage     Usage
	defragged map[uint64]time.Time
}

// New returns a Manager.
func New(opts Options) *Manager {
	return &Manager{opts: opts, now: time.Now, defragged: map[uint64]time.Time{}}
}

// Usage returns the result of the last check, and whether writes are rejected now.
func (m *Manager) Usage() Usage {
	u := m.lastUsage()
	u.Alarm = u.Alarm || m.rejection() != nil
	return u
}

func (m *Manager) rejection() error {
	if m.opts.Room == nil {
		return nil
	}
	return rejection(m.opts.Room.State())
}

func (m *Manager) lastUsage() Usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.usage
}

// Ready returns an error if the datastore rejects writes, or is nearly full.
func (m *Manager) Ready(context.Context) error { return cmp.Or(m.rejection(), m.lastUsage().problem()) }

// Growing returns a problem while the datastore grows fast. A client causes that, so the server stays ready.
func (m *Manager) Growing() error {
	if m.opts.Growth == nil {
		return nil
	}
	if culprit, isFast := m.opts.Growth.Culprit(m.now()); isFast {
		return culprit.Problem()
	}
	return nil
}

// Watch checks this server's database and disk until ctx ends.
func (m *Manager) Watch(ctx context.Context) error {
	return m.repeat(ctx, func(ctx context.Context, client *clientv3.Client) error {
		health.Report(ctx, health.DatastoreGrowsFast, m.Growing())
		usage, err := m.readUsage(ctx, client)
		if err != nil {
			return err
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.usage = usage
		return nil
	})
}

func (m *Manager) repeat(ctx context.Context, do func(context.Context, *clientv3.Client) error) error {
	client, err := m.opts.Connect()
	if err != nil {
		return err
	}
	defer client.Close()
	loop := poll.Loop{Every: interval, Backoff: poll.Backoff{Min: retryInterval}}
	return loop.Run(ctx, func(ctx context.Context) error { return do(ctx, client) })
}

func (m *Manager) readUsage(ctx context.Context, client *clientv3.Client) (Usage, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	status, err := client.Status(ctx, m.opts.LocalURL)
	if err != nil {
		return Usage{}, fmt.Errorf("get datastore status: %w", err)
	}
	u := Usage{Size: status.DbSize, InUse: status.DbSizeInUse, Quota: status.DbSizeQuota, HasLeader: m.opts.Etcd && status.Leader != 0}
	for _, text := range status.Errors {
		u.Alarm = u.Alarm || strings.Contains(text, etcdserverpb.AlarmType_NOSPACE.String()) // after the member's ID
	}
	if m.opts.Etcd {
		if err := u.countMembers(ctx, client); err != nil {
			return Usage{}, err
		}
	}
	if m.opts.Dir != "" {
		space, err := disk.Measure(m.opts.Dir)
		if err != nil {
			return Usage{}, err
		}
		u.DiskFree, u.DiskSize = space.Free, space.Total
	}
	return u, nil
}
