package datastore

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func TestDataOfARemovedMemberCanBeRead(t *testing.T) {
	t.Parallel()
	stays, leaves := newMachine(t), newMachine(t)
	if err := errors.Join(os.RemoveAll(leaves.paths.TLS), copyPrivate(leaves.paths.TLS, stays.paths.TLS)); err != nil {
		t.Fatal(err)
	}
	first := newEtcd(stays.in, stays.paths)
	leaves.cfg.Node.Name, leaves.in.Name = "two", "two"
	leaves.in.JoinClient = func() (*clientv3.Client, error) { return first.Client() }
	if err := first.WithClient(t.Context(), func(ctx context.Context, c *clientv3.Client) error {
		if _, err := c.Put(ctx, "/registry/precious", "value"); err != nil {
			return err
		}
		ctx, stop := context.WithTimeout(ctx, 3*time.Minute)
		defer stop()
		member, stopped := etcd.New(leaves.in), make(chan error, 1)
		go func() { stopped <- member.Run(ctx) }()
		err := poll.Forever(ctx, func(ctx context.Context) error { return removeWhenCaughtUp(ctx, first, member) })
		if ended := <-stopped; !errors.Is(ended, etcd.ErrRemoved) {
			t.Errorf("the member ended with %v", ended)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	dirs, err := Dirs(leaves.paths)
	if err != nil || len(dirs) != 1 {
		t.Fatalf("the data is in %q: %v", dirs, err)
	}
	if err := ReadDir(t.Context(), leaves.cfg, dirs[0], func(ctx context.Context, _ *Datastore, c *clientv3.Client) error {
		res, err := c.Get(ctx, "/registry/precious")
		if err == nil && len(res.Kvs) != 1 {
			t.Error("the key is missing")
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

func removeWhenCaughtUp(ctx context.Context, voter *Datastore, member *etcd.Member) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	own, err := voter.Client(member.URL())
	if err != nil {
		return err
	}
	defer own.Close()
	res, err := own.Get(ctx, "/registry/precious", clientv3.WithSerializable())
	if err != nil {
		return err
	}
	cluster, err := voter.Client()
	if err != nil {
		return err
	}
	defer cluster.Close()
	_, err = cluster.MemberRemove(ctx, res.Header.MemberId)
	return err
}

func TestDataThatCannotBeReachedIsNotMissing(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{"unmounted": "mount its disk", "etcd": "too many levels"} {
		p := newMachine(t).paths
		if err := errors.Join(CheckReachable(p), os.MkdirAll(filepath.Dir(p.Etcd), 0o700), os.Symlink(target, p.Etcd)); err != nil {
			t.Fatal(err)
		}
		if err := CheckReachable(p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("link to %s: got %v, want %s", target, err, want)
		}
	}
}

func TestSwapIsNotForgottenWhileItsDataIsUnreadable(t *testing.T) {
	t.Parallel()
	p := newMachine(t).paths
	put(t, p.Epoch)
	loop := filepath.Join(p.DataDir, "loop")
	pending := swap{Renames: []rename{{From: filepath.Join(loop, "etcd.new"), To: p.Etcd}}}
	if err := errors.Join(os.Symlink(loop, loop), atomicfile.WriteJSON(p.Swap, pending)); err != nil {
		t.Fatal(err)
	}
	if err := FinishSwap(p); err == nil || !atomicfile.Exists(p.Swap) {
		t.Errorf("the list of renames exists: %t, %v", atomicfile.Exists(p.Swap), err)
	}
}

func TestEmptyEtcdDirectoryDoesNotReplaceSQLite(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	put(t, m.paths.SQLiteFile)
	if err := os.Mkdir(m.paths.Etcd, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := ArchiveSQLite(m.cfg, time.Now()); err == nil || !atomicfile.Exists(m.paths.SQLiteFile) {
		t.Errorf("the database is in its place: %t, %v", atomicfile.Exists(m.paths.SQLiteFile), err)
	}
}
