package datastore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/datastore/maintenance"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/tests/need"
)

// smallDisk returns a directory with a file system of its own, which has no blocks that only root can use.
func smallDisk(t *testing.T, mkfs string) string {
	t.Helper()
	need.Privileges(t)
	need.Programs(t, strings.Fields(mkfs)[0])
	dir := filepath.Join(t.TempDir(), "disk")
	script := fmt.Sprintf("mkdir $1; truncate -s 320M $1.img; %s $1.img; mount -o loop $1.img $1", mkfs)
	if out, err := exec.Command("sh", "-euc", script, "sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}

const ext4 = "mkfs.ext4 -q -m 0 -b 4096 -N 256"

// takeAll takes all free blocks and inodes of a disk.
func takeAll(disk string) {
	_ = os.MkdirAll(disk+"/filler", 0o700)
	if f, err := os.OpenFile(disk+"/filler/blocks", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600); err == nil {
		for _, size := range []int{1 << 20, 4096} {
			for block, err := make([]byte, size), error(nil); err == nil; {
				_, err = f.Write(block)
			}
		}
		_ = f.Close()
	}
	for range 256 {
		f, err := os.CreateTemp(disk+"/filler", "")
		if err != nil {
			return
		}
		_ = f.Close()
	}
}

// keepFull fills a disk, and takes what becomes free until free is called. It pauses while a lock is held.
func keepFull(t *testing.T, disk string, pause *sync.Mutex) (free func()) {
	takeAll(disk)
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		_ = poll.Loop{Every: time.Millisecond}.Run(ctx, func(context.Context) error {
			if pause.TryLock() {
				defer pause.Unlock()
				takeAll(disk)
			}
			return nil
		})
	})
	free = func() {
		cancel()
		writer.Wait()
		_ = os.RemoveAll(disk + "/filler")
	}
	t.Cleanup(free)
	return free
}

// apiWrite creates, changes or deletes a key as the API server does. A size of 0 deletes.
func apiWrite(ctx context.Context, client *clientv3.Client, key string, size int) error {
	now, err := client.Get(ctx, key)
	if err != nil {
		return err
	}
	var revision int64
	if len(now.Kvs) > 0 {
		revision = now.Kvs[0].ModRevision
	}
	change := clientv3.OpPut(key, strings.Repeat("x", size))
	if size == 0 {
		change = clientv3.OpDelete(key)
	}
	txn := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).Then(change)
	if revision != 0 {
		txn = txn.Else(clientv3.OpGet(key))
	}
	if res, err := txn.Commit(); err != nil || !res.Succeeded {
		return fmt.Errorf("write %d bytes to %s: %w", size, key, err)
	}
	return nil
}

func problemOf(ctx context.Context, d *Datastore) error {
	m := maintenance.New(maintenance.Options{Room: d.Room(), Growth: d.Growth()})
	return errors.Join(m.Growing(), m.Ready(ctx))
}

func TestSQLiteWorksOnFullDisk(t *testing.T) {
	t.Parallel()
	m, disk := newMachine(t), smallDisk(t, ext4)
	m.paths.SQLiteFile = disk + "/sqlite/state.db"
	checkFullDisk(t, disk, func() *Datastore { return newSQLite(m.paths) })
}

func TestMemberWorksOnFullDisk(t *testing.T) {
	t.Parallel()
	m, disk := newMachine(t), smallDisk(t, ext4)
	m.in.Dir = disk + "/etcd"
	m.in.User = []string{"snapshot-count=100"}
	checkFullDisk(t, disk, func() *Datastore { return newEtcd(m.in, m.paths) })
}

// checkFullDisk runs a datastore three times beside a writer that takes each free block and inode.
func checkFullDisk(t *testing.T, disk string, open func() *Datastore) {
	const deployment, configMaps = "/registry/deployments/shop/web", "/registry/configmaps/shop/"
	var d *Datastore
	var pause sync.Mutex
	run := func(when string, do func(context.Context, *clientv3.Client) error) {
		t.Helper()
		d = open()
		pause.Lock()
		resume := sync.OnceFunc(pause.Unlock)
		defer resume()
		if d.Name() != "etcd" { // which frees the rest of its log for a moment, and loses it to a writer that is faster
			resume()
		}
		err := d.WithClient(t.Context(), func(ctx context.Context, client *clientv3.Client) error {
			resume()
			return do(ctx, client)
		})
		if err != nil {
			t.Fatalf("%s: %v", when, err)
		}
	}
	scale := func(ctx context.Context, client *clientv3.Client) (err error) {
		for i := 0; i < 200 && err == nil; i++ { // more than SQLite's log takes, and than etcd applies between snapshots
			err = apiWrite(ctx, client, deployment, 500+i)
		}
		return err
	}
	var free func()
	created := 0
	run("on a disk that fills", func(ctx context.Context, client *clientv3.Client) error {
		free = keepFull(t, disk, &pause)
		if err := apiWrite(ctx, client, deployment, 200_000); err != nil { // so large that the guard looks at the disk
			return err
		}
		return errors.Join(scale(ctx, client), problemOf(ctx, d))
	})
	run("after a restart", func(ctx context.Context, client *clientv3.Client) error {
		var err error
		for ; err == nil; created++ {
			err = apiWrite(ctx, client, fmt.Sprint(configMaps, created), 50_000)
		}
		created--
		if !strings.Contains(err.Error(), "kept for deleting") {
			return fmt.Errorf("new objects have used up the room: %w", err)
		}
		if problem := problemOf(ctx, d); problem == nil || health.From(problem, "").Code != health.DatastoreReadOnly {
			return fmt.Errorf("writes are rejected, and the problem is: %w", problem)
		}
		return scale(ctx, client)
	})
	run("after a restart with little room", func(ctx context.Context, client *clientv3.Client) error {
		if err := errors.Join(scale(ctx, client), apiWrite(ctx, client, deployment, 0), apiWrite(ctx, client, "/kelp/accepted", 100)); err != nil {
			return err
		}
		free()
		return poll.Until(ctx, time.Minute, func(ctx context.Context) error {
			return errors.Join(apiWrite(ctx, client, "/registry/pods/shop/new", 100_000), problemOf(ctx, d))
		})
	})
	run("with free space", func(ctx context.Context, client *clientv3.Client) error {
		res, err := client.Get(ctx, configMaps, clientv3.WithPrefix())
		if err == nil && len(res.Kvs) != created {
			err = fmt.Errorf("%d of %d acknowledged objects exist", len(res.Kvs), created)
		}
		return err
	})
}

func TestBallastMakesRoomOnBtrfs(t *testing.T) {
	t.Parallel()
	m, disk := newMachine(t), smallDisk(t, "mkfs.btrfs -q")
	m.paths.SQLiteFile = disk + "/sqlite/state.db"
	if err := newSQLite(m.paths).WithClient(t.Context(), func(ctx context.Context, client *clientv3.Client) error {
		takeAll(disk)
		return apiWrite(ctx, client, "/registry/configmaps/shop/large", 1<<20)
	}); err != nil {
		t.Fatal(err)
	}
}

func TestObjectThatIsRewrittenIsNamed(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	for _, d := range []*Datastore{newSQLite(m.paths), newEtcd(m.in, m.paths)} {
		err := d.WithClient(t.Context(), func(ctx context.Context, client *clientv3.Client) (err error) {
			for i := 0; i < 50 && err == nil; i++ {
				err = apiWrite(ctx, client, "/registry/configmaps/shop/state", 1<<20)
			}
			return err
		})
		problem := problemOf(t.Context(), d)
		if err != nil || problem == nil || !strings.Contains(problem.Error(), "50 writes to configmaps/state in namespace shop have added 50 MiB") {
			t.Errorf("%s: the writes return %v, and the problem is %v", d.Name(), err, problem)
		}
	}
}
