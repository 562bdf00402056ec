package kine

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestLogIsMergedAt64MiB(t *testing.T) {
	const mebibyte = 1 << 20
	opts := options(shortDir(t))
	client, _ := start(t, opts)
	written := 0
	writeUpTo := func(mebibytes int) {
		for ; written < mebibytes; written++ {
			key := fmt.Sprint("/registry/configmaps/", written)
			create := client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0))
			if _, err := create.Then(clientv3.OpPut(key, strings.Repeat("x", mebibyte))).Commit(); err != nil {
				t.Fatal(err)
			}
		}
	}
	mebibytesOf := func(file string) int64 {
		size, err := sizeOf(file)
		if err != nil {
			t.Fatal(err)
		}
		return size / mebibyte
	}

	writeUpTo(20)
	if got := mebibytesOf(opts.File); got > 0 {
		t.Errorf("the database has %d MiB before the log is full", got)
	}
	writeUpTo(80)
	if got := mebibytesOf(opts.File); got < 50 {
		t.Errorf("the database has only %d of %d MiB", got, written)
	}
}
