package kine

import (
	"database/sql"
	"fmt"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestOnlyLargeDatabaseThatIsMostlyUnusedIsRewritten(t *testing.T) {
	for _, c := range []struct {
		size, unused int64 // MiB
		want         bool
	}{{294, 289, true}, {50, 49, false}, {1000, 499, false}, {1000, 501, true}} {
		if got := worthShrinking(c.size<<20, c.unused<<20); got != c.want {
			t.Errorf("with %d of %d MiB unused: %t", c.unused, c.size, got)
		}
	}
}

func TestShrinkingKeepsKeysAndRevisions(t *testing.T) {
	opts := options(shortDir(t))
	client, stop := start(t, opts)
	db, err := sql.Open(driver(), opts.dsn())
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	waste := func() {
		if _, err := db.Exec("CREATE TABLE burst AS SELECT zeroblob(70000000); DROP TABLE burst; PRAGMA wal_checkpoint"); err != nil {
			t.Fatal(err)
		}
	}
	revisions := map[string]int64{}
	write := func() {
		for range 20 {
			key := fmt.Sprint("/registry/configmaps/", len(revisions))
			done, err := client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).Then(clientv3.OpPut(key, key)).Commit()
			if err != nil {
				t.Error(err)
				return
			}
			revisions[key] = done.Header.Revision
		}
	}
	check := func(when string) {
		for _, file := range []string{opts.File, opts.File + "-wal"} {
			if size, err := sizeOf(file); err != nil || size > 10<<20 {
				t.Errorf("%s, %s has %d bytes: %v", when, file, size, err)
			}
		}
		for key, revision := range revisions {
			got, err := client.Get(t.Context(), key)
			if err != nil || len(got.Kvs) != 1 || string(got.Kvs[0].Value) != key || got.Kvs[0].ModRevision != revision {
				t.Fatalf("%s, %s of revision %d is %v: %v", when, key, revision, got, err)
			}
		}
	}

	write()
	waste()
	var writing sync.WaitGroup
	writing.Go(write)
	err = shrinker{db: db, file: opts.File, turn: make(chan struct{}, 1)}.shrink(t.Context(), time.Hour)
	writing.Wait()
	if err != nil {
		t.Fatal(err)
	}
	check("under a writer")

	stop()
	waste()
	db.Close()
	client, _ = start(t, opts)
	write()
	check("after a start")
}
