package maintenance

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// defragTimeout is the limit for a compaction or defragmentation of 8 GB.
const defragTimeout = 5 * time.Minute

// Maintain defragments the databases of the etcd members, and disarms their NOSPACE alarms when there
// is free space, until ctx ends. Run it on each server. Only that of etcd's own leader acts: during an
// alarm, no server can renew the leader lease of kelp.
func (m *Manager) Maintain(ctx context.Context) error {
	return m.repeat(ctx, func(ctx context.Context, client *clientv3.Client) error {
		if leads, err := m.leadsEtcd(ctx, client); !leads {
			return err
		}
		return m.maintain(ctx, client)
	})
}

func (m *Manager) leadsEtcd(ctx context.Context, client *clientv3.Client) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	status, err := client.Status(ctx, m.opts.LocalURL)
	if err != nil {
		return false, fmt.Errorf("get datastore status: %w", err)
	}
	return status.Leader == status.Header.MemberId, nil
}

func (m *Manager) maintain(ctx context.Context, client *clientv3.Client) error {
	alarms, err := listAlarms(ctx, client)
	if err != nil {
		return err
	}
	if len(alarms) > 0 {
		log.G(ctx).Warn("datastore is full and rejects writes, compacting")
		if err := compact(ctx, client); err != nil {
			return err
		}
	}
	members, err := m.members(ctx, client)
	if err != nil {
		return err
	}
	for _, next := range dueMembers(members, len(alarms) > 0, m.now()) {
		if err := m.defragment(ctx, next); err != nil && ctx.Err() == nil {
			log.G(ctx).WithError(err).WithField("name", next.Name).Warn("failed to defragment etcd database")
		}
		if len(alarms) == 0 {
			break // one member per interval
		}
	}
	if len(alarms) == 0 {
		return nil
	}
	if members, err = m.members(ctx, client); err != nil {
		return err
	}
	if !belowQuota(members) {
		return errors.New("database is too large to disarm the etcd NOSPACE alarm")
	}
	return disarmAlarms(ctx, client, alarms)
}

// listAlarms returns the NOSPACE alarms of etcd. kine has none.
func listAlarms(ctx context.Context, client *clientv3.Client) ([]*etcdserverpb.AlarmMember, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	res, err := client.AlarmList(ctx)
	if err != nil {
		return nil, fmt.Errorf("list etcd alarms: %w", err)
	}
	var found []*etcdserverpb.AlarmMember
	for _, a := range res.Alarms {
		if a.Alarm == etcdserverpb.AlarmType_NOSPACE {
			found = append(found, a)
		}
	}
	return found, nil
}

// compact deletes all revisions but the newest one. Watches from an older revision list again.
func compact(ctx context.Context, client *clientv3.Client) error {
	ctx, cancel := context.WithTimeout(ctx, defragTimeout)
	defer cancel()
	res, err := client.Get(ctx, "/", clientv3.WithCountOnly())
	if err != nil {
		return fmt.Errorf("read etcd revision: %w", err)
	}
	// It fails if the revision was compacted before.
	_, _ = client.Compact(ctx, res.Header.Revision, clientv3.WithCompactPhysical())
	return nil
}

func (m *Manager) defragment(ctx context.Context, member Member) error {
	client, err := m.opts.Connect(member.URL)
	if err != nil {
		return err
	}
	defer client.Close()
	m.mu.Lock()
	m.defragged[member.ID] = m.now()
	m.mu.Unlock()
	limited, cancel := context.WithTimeout(ctx, defragTimeout)
	defer cancel()
	started := m.now()
	if _, err := client.Defragment(limited, member.URL); err != nil {
		return fmt.Errorf("defragment database of etcd member %s: %w", member.Name, err)
	}
	logDefragmented(ctx, member, m.now().Sub(started))
	return nil
}

func logDefragmented(ctx context.Context, member Member, took time.Duration) {
	log.G(ctx).WithField("name", member.Name).WithField("size", printable.Size(member.Size)).
		WithField("duration", took.Round(time.Millisecond).String()).Info("defragmented etcd database")
}

func disarmAlarms(ctx context.Context, client *clientv3.Client, alarms []*etcdserverpb.AlarmMember) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var problems []error
	for _, a := range alarms {
		_, err := client.AlarmDisarm(ctx, (*clientv3.AlarmMember)(a))
		problems = append(problems, err)
	}
	if err := errors.Join(problems...); err != nil {
		return fmt.Errorf("disarm etcd NOSPACE alarm: %w", err)
	}
	log.G(ctx).Info("datastore accepts writes again")
	return nil
}
