package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/rotation"
	"github.com/kelp-project/kelp/pkg/pki"
)

func TestReadPairs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files []string
		want  []string // CAs
		fails string
	}{
		"one":            {[]string{"client-ca.crt", "client-ca.key"}, []string{pki.ClientCA}, ""},
		"two":            {[]string{"client-ca.crt", "client-ca.key", "etcd-ca.crt", "etcd-ca.key", "notes"}, []string{pki.ClientCA, pki.EtcdCA}, ""},
		"none":           {[]string{"ca.crt", "ca.key"}, nil, "no CA in"},
		"no key":         {[]string{"client-ca.crt"}, nil, "read CA client-ca: open "},
		"key alone":      {[]string{"server-ca.key"}, nil, "read CA server-ca: open "},
		"no certificate": {[]string{"client-ca.crt", "client-ca.key", "etcd-ca.key"}, nil, "etcd-ca.crt: no such file"},
	} {
		dir := t.TempDir()
		for _, file := range c.files {
			if err := os.WriteFile(filepath.Join(dir, file), []byte(file), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		pairs, err := readPairs(dir)
		if c.fails != "" {
			if err == nil || !strings.Contains(err.Error(), c.fails) {
				t.Errorf("%s: got %v", name, err)
			}
			continue
		}
		if err != nil || len(pairs) != len(c.want) {
			t.Errorf("%s: got %d, %v", name, len(pairs), err)
		}
		for _, ca := range c.want {
			if p := pairs[ca]; string(p.Cert) != ca+".crt" || string(p.Key) != ca+".key" {
				t.Errorf("%s: %s is %s, %s", name, ca, p.Cert, p.Key)
			}
		}
	}
}

func TestRotateCAWaitsForServers(t *testing.T) {
	t.Parallel()
	statuses := []rotation.Status{
		{Generation: 2, Servers: map[string]bool{"one": false, "two": false}},
		{Generation: 2, Servers: map[string]bool{"one": true, "two": false}},
		{Generation: 2, Servers: map[string]bool{"one": true, "two": true}},
	}
	var out strings.Builder
	err := followRotation(t.Context(), &out, func(context.Context) (rotation.Status, error) {
		s := statuses[0]
		statuses = statuses[1:]
		return s, nil
	})
	want := "waiting for one, two\nwaiting for two\nSERVER  HAS GENERATION 2\none     yes\ntwo     yes\n"
	if err != nil || out.String() != want {
		t.Errorf("got %q, %v", out.String(), err)
	}
}

func TestDistrustOldReportsMachinesWithOldKeys(t *testing.T) {
	t.Parallel()
	now := time.Now()
	if err := unready(nil, now.Add(-time.Second), now); err != nil {
		t.Errorf("all machines and pods have new keys: %v", err)
	}
	err := unready([]string{"one", "two"}, now.Add(time.Minute), now)
	for _, want := range []string{"one, two: no certificates", "needs a token to join again", "pods may have service-account tokens"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v lacks %q", err, want)
		}
	}
}
