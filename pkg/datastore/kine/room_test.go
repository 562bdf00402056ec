package kine

import (
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore/room"
)

func TestCheckpointKeepsRoomOfAnyDatabase(t *testing.T) {
	for _, size := range []int64{33 << 20, 64 << 20, 127 << 20, 129 << 20, 1001 << 20, 9 << 30} {
		pages := size - 33<<20 + 4096
		chunk := chunkFor(size, pages)
		kept := (pages + chunk - 1) / chunk * chunk // as SQLite's unixTruncate
		if kept < size || kept > size+4096 || chunk > 128<<20 {
			t.Errorf("with chunks of %d bytes, a file of %d bytes gets %d", chunk, size, kept)
		}
	}
}

func TestStopKeepsLogAndMergesIt(t *testing.T) {
	opts := options(shortDir(t))
	opts.Room = &room.Guard{}
	for _, key := range []string{"/registry/first", "/registry/second"} {
		client, stop := start(t, opts)
		create := client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0))
		if _, err := create.Then(clientv3.OpPut(key, strings.Repeat("x", 100_000))).Commit(); err != nil {
			t.Fatal(err)
		}
		if logged, err := hasLog(opts.File); !logged {
			t.Errorf("a crash would not be noticed: %v", err)
		}
		stop()
		if logged, err := hasLog(opts.File); logged || err != nil {
			t.Errorf("the next start would check the whole database: %v", err)
		}
	}
	if err := os.Remove(opts.File + "-wal"); err != nil {
		t.Fatalf("the log was not kept: %v", err)
	}
	client, _ := start(t, opts)
	if res, err := client.Get(t.Context(), "/registry/second"); err != nil || len(res.Kvs) != 1 {
		t.Errorf("the database alone lacks the last write: %v", err)
	}
}
