package store

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

func TestNewestSnapshotIsThatOfTheTokensCluster(t *testing.T) {
	t.Parallel()
	at := func(name, cluster, caHash string, hoursAgo time.Duration, e fencing.Epoch) Entry {
		return Entry{Name: name, Metadata: snapshotfile.Metadata{Cluster: cluster, CAHash: caHash, Created: noon.Add(-hoursAgo * time.Hour), Epoch: e}}
	}
	var first fencing.Epoch
	restored := first.Next("restore", "new", noon.Add(-5*time.Hour))
	for name, c := range map[string]struct {
		list []Entry
		want string
	}{
		"another cluster is newer": {[]Entry{at("theirs", "b", "other", 1, first), at("ours", "a", "ca", 2, first)}, "ours"},
		"the CAs were replaced":    {[]Entry{at("new", "a", "next", 1, first), at("old", "a", "ca", 2, first)}, "new"},
		"no description":           {[]Entry{{Name: "new"}, at("old", "a", "ca", 2, first)}, "new"},
		"restored since":           {[]Entry{at("new", "a", "ca", 1, restored), at("old", "a", "ca", 6, first)}, "new"},
		"a drill still runs":       {[]Entry{at("drill", "a", "ca", 1, restored), at("real", "a", "ca", 2, first)}, "two copies of the cluster"},
		"a drill has ended":        {[]Entry{at("real", "a", "ca", 1, first), at("drill", "a", "ca", 2, restored)}, "real"},
		"only another cluster":     {[]Entry{at("theirs", "b", "other", 1, first)}, "none of the 1 snapshots"},
	} {
		got, err := chooseNewest(c.list, "ca")
		if got != c.want && (err == nil || !strings.HasPrefix(err.Error(), c.want)) {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

// The store rejects more requests than the client library repeats, and breaks each download off.
func TestRestoreFromFolderSurvivesOutages(t *testing.T) {
	t.Parallel()
	server, s := sealedSnapshot(t)
	content, err := os.ReadFile(s.File)
	if err != nil {
		t.Fatal(err)
	}
	const newest = "a-one-20251124t120000z" + Compressed
	store := &objectStore{keys: []string{"one/" + newest, "one/z-one-20251123t120000z" + Compressed}}
	var requests, downloads atomic.Int32
	cfg, _ := storeWith(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case requests.Add(1) <= maxAttempts:
			w.WriteHeader(http.StatusServiceUnavailable)
		case strings.HasSuffix(r.URL.Path, newest):
			downloads.Add(1)
			all := httptest.NewRecorder()
			http.ServeContent(all, r, "", noon, bytes.NewReader(content))
			for name, values := range all.Header() {
				w.Header()[name] = values
			}
			w.WriteHeader(all.Code)
			_, _ = w.Write(all.Body.Next(len(content)/3 + 1)) // the client notices what is missing
		default:
			store.ServeHTTP(w, r)
		}
	})
	cfg.DataDir, cfg.TokenFile = t.TempDir(), server.Paths().TokenFile
	file, err := Fetch(t.Context(), OwnerOf(cfg), backup.KeyringOf(cfg), "s3://backups/one/")
	if got, _ := os.ReadFile(file); err != nil || !bytes.Equal(got, content) || downloads.Load() != 3 {
		t.Errorf("got %d of %d bytes with %d requests: %v", len(got), len(content), downloads.Load(), err)
	}
	for source, want := range map[string]string{"s3://backups/two": "has no snapshots", "s3://backups/one/b" + Compressed: "does not exist", "s3:///one": "invalid URL"} {
		if _, err := Fetch(t.Context(), OwnerOf(cfg), backup.KeyringOf(cfg), source); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", source, err, want)
		}
	}
}

// The stand-in follows the documentation of IMDSv2: each request needs the token of a session.
func TestInstanceRoleIsUsedOnlyIfItIsSet(t *testing.T) {
	var asked atomic.Int32
	const roles = "/latest/meta-data/iam/security-credentials/"
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		switch {
		case r.Method == http.MethodPut && r.URL.Path == "/latest/api/token":
			fmt.Fprint(w, "session")
		case r.Header.Get("X-aws-ec2-metadata-token") != "session":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == roles:
			fmt.Fprint(w, "backups")
		case r.URL.Path == roles+"backups":
			fmt.Fprint(w, `{"Code":"Success","AccessKeyId":"of-role","SecretAccessKey":"s","Token":"temporary","Expiration":"2999-01-01T00:00:00Z"}`)
		}
	}))
	defer service.Close()
	t.Setenv(metadataEndpointEnv, service.URL+"/")
	for _, other := range []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI"} {
		t.Setenv(other, "") // they lead the library to other services
	}
	cfg, _ := storeWith(t, func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=of-role/") || r.Header.Get("X-Amz-Security-Token") != "temporary" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		(&objectStore{}).ServeHTTP(w, r)
	})
	list := func() error {
		b, err := OpenBucket(t.Context(), cfg.S3, noAPI)
		if err == nil {
			_, err = b.List(t.Context())
		}
		return err
	}
	cfg.S3.InstanceRole = true
	if err := list(); err == nil || asked.Load() != 0 {
		t.Errorf("with a credentials file: %v after %d requests for the role", err, asked.Load())
	}
	cfg.S3.InstanceRole, cfg.S3.CredentialsFile = false, ""
	if err := list(); err == nil || !strings.Contains(err.Error(), "no credentials") || asked.Load() != 0 {
		t.Errorf("without the setting: %v after %d requests for the role", err, asked.Load())
	}
	cfg.S3.InstanceRole = true
	if err := list(); err != nil {
		t.Errorf("with the setting: %v", err)
	}
}
