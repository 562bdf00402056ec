package pki

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestNoKeysAreCreatedForAnExistingCluster(t *testing.T) {
	t.Parallel()
	sqlite := func(p config.Paths) string { return p.SQLiteFile }
	for name, c := range map[string]struct {
		data func(config.Paths) string
		lost string // below the directory of the keys
	}{
		"SQLite":                     {data: sqlite},
		"etcd":                       {data: func(p config.Paths) string { return filepath.Join(p.Etcd, "member", "wal") }},
		"external datastore":         {data: func(p config.Paths) string { return p.ExternalFile }},
		"server without its data":    {data: func(p config.Paths) string { return p.ClusterFile }, lost: "etcd-ca.*"},
		"one CA":                     {data: sqlite, lost: "client-ca.*"},
		"sealing keys":               {data: sqlite, lost: "sealing.keys"},
		"key of service accounts":    {data: sqlite, lost: "service-account.key"},
		"the certificate of one CA ": {data: sqlite, lost: "server-ca.crt"},
	} {
		e := testEngine(t)
		ensure(t, e)
		p := e.cfg.Paths()
		keys, err := ReadSharedKeys(p)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(c.data(p)), 0o700), os.WriteFile(c.data(p), nil, 0o600), CheckKeys(p))
		if err != nil {
			t.Fatal(err)
		}
		files, _ := filepath.Glob(filepath.Join(p.TLS, c.lost))
		for _, file := range files {
			if err := os.RemoveAll(file); err != nil {
				t.Fatal(err)
			}
		}
		_, _, rotateErr := e.Rotate(t.Context())
		for _, err := range []error{e.Ensure(t.Context()), rotateErr} {
			if !errors.As(err, new(*MissingKeysError)) || !strings.Contains(err.Error(), filepath.Base(files[0])) {
				t.Errorf("%s: got %v", name, err)
			}
		}
		if !isMissing(files[0]) {
			t.Errorf("%s: %s was created", name, files[0])
		}
		if err := errors.Join(keys.WriteMissing(p), e.Ensure(t.Context())); err != nil {
			t.Errorf("%s: with a copy of the keys: %v", name, err)
		}
	}
}
