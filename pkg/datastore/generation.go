package datastore

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Generation returns the generation of this server's data.
func Generation(cfg config.Config) (fencing.Generation, error) {
	paths := cfg.Paths()
	epoch, err := fencing.Current(paths)
	if err != nil {
		return fencing.Generation{}, err
	}
	known, _, err := membership.Read(paths)
	g := fencing.Generation{Epoch: epoch}
	switch hasEtcd := etcd.Exists(paths.Etcd); {
	// After a restore or a reset, other servers add themselves to etcd without a join request.
	case hasEtcd && (epoch.ID != "" || len(known.Servers) > 0 || Joined(cfg) || atomicfile.Exists(sharedMarker(paths))):
		g.Stage = fencing.Shared
	case hasEtcd:
		g.Stage = fencing.SingleMember
	case atomicfile.Exists(paths.SQLiteFile):
		g.Stage = fencing.SQLite
	}
	return g, err
}

// MarkShared records that another server joins this one's etcd, so that the stage stays when all
// others have left. It does nothing for other datastores.
func MarkShared(cfg config.Config) error {
	if !etcd.Exists(cfg.Paths().Etcd) {
		return nil
	}
	_, err := atomicfile.WriteIfChanged(sharedMarker(cfg.Paths()), []byte("Other servers have joined this etcd member.\n"), 0o600)
	return err
}

func sharedMarker(paths config.Paths) string { return filepath.Join(paths.Etcd, "shared") }

// MarkVoters records whether this server is the only etcd voter, and reports whether it is one with
// learners, which can be promoted at any moment.
func (d *Datastore) MarkVoters(ctx context.Context, cfg config.Config) (growing bool, err error) {
	client, err := d.readyClient()
	if err != nil {
		return false, err
	}
	list, err := client.MemberList(ctx)
	if err != nil {
		return false, fmt.Errorf("list etcd members: %w", err)
	}
	file := onlyVoterMarker(cfg.Paths())
	if slices.ContainsFunc(list.Members, func(m *pb.Member) bool { return !m.IsLearner && m.Name != cfg.Node.Name }) {
		return false, atomicfile.Remove(file)
	}
	_, err = atomicfile.WriteIfChanged(file, []byte("This etcd member is the only voter.\n"), 0o600)
	return len(list.Members) > 1, err
}

// OnlyVoter reports whether this server's etcd member would elect itself without asking the others.
func OnlyVoter(cfg config.Config) bool { return atomicfile.Exists(onlyVoterMarker(cfg.Paths())) }

func onlyVoterMarker(paths config.Paths) string { return filepath.Join(paths.Etcd, "only-voter") }
