package main

import (
	"bytes"
	"crypto"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/util/keyutil"

	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestListKeepsWithdrawalsAndSignsNoForeignChange(t *testing.T) {
	const version = "v1.37.3+kelp10"
	dir, now := t.TempDir(), time.Now()
	put := func(name string, content []byte) {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	put("key", must(keyutil.MakeEllipticPrivateKeyPEM()))
	put("kelp-amd64.sha256", []byte(strings.Repeat("a", 64)+"  kelp-amd64\n"))
	put("kelp-amd64.sig", nil)
	again := options{list: dir + "/list", key: dir + "/key"}
	adding := options{list: again.list, key: again.key, create: true, add: dir, url: "https://kelp.example"}
	withdrawing := options{list: again.list, key: again.key, withdraw: version}
	for _, step := range []struct {
		options
		built string
	}{{adding, version}, {withdrawing, ""}, {adding, version}, {adding, "v1.37.3+kelp9"}, {again, ""}} {
		put("version", []byte(step.built+"\n"))
		if err := step.run(now); err != nil {
			t.Fatal(err)
		}
	}
	key := must(keyutil.PrivateKeyFromFile(again.key)).(crypto.Signer)
	list := must(again.read(releases.Keys{key.Public()}))
	if list.Serial != now.Unix()+4 || len(list.Releases) != 2 || list.Releases[0].Withdrawn || !list.Releases[1].Withdrawn {
		t.Errorf("the list is %+v", list)
	}
	put("list", bytes.ReplaceAll(must(os.ReadFile(again.list)), []byte("aaaaaaaa"), []byte("bbbbbbbb")))
	if err := again.run(now); err == nil {
		t.Error("it has signed a list whose checksums somebody has changed")
	}
}
