package updates

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func newKey(t *testing.T) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	return key
}

func TestOnlyCurrentListOfTrustedKeyCounts(t *testing.T) {
	t.Parallel()
	dir, own, other := t.TempDir(), newKey(t), newKey(t)
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer server.Close()
	put := func(name string, content []byte) {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
	}
	public, err := x509.MarshalPKIXPublicKey(own.Public())
	must(t, err)
	put("key.pem", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}))
	var all []releases.Release
	for i, key := range []*ecdsa.PrivateKey{own, other, nil} {
		r := patch(i+2, start)
		r.URL = server.URL + "/" + r.Version
		all = append(all, r)
		if key != nil {
			signature, err := ecdsa.SignASN1(rand.Reader, key, bytes.Repeat([]byte{0x11}, 32))
			must(t, err)
			put(r.Version+"/kelp-amd64.sig", signature)
		}
	}
	signed := func(serial int64, expires time.Time, key *ecdsa.PrivateKey) []byte {
		text, err := releases.List{Serial: serial, Expires: expires, Releases: all}.Sign(key)
		must(t, err)
		return text
	}
	from := Source{URL: server.URL + "/list", KeyFile: dir + "/key.pem"}
	valid := signed(5, start.Add(day), own)
	put("list", append([]byte("\xef\xbb\xbf"), bytes.ReplaceAll(valid, []byte("\n"), []byte("\r\n"))...))
	known := Catalog{}.refresh(t.Context(), from, start)
	if known.fault(start) != "" || !slices.Equal(known.Forged, []string{all[1].Version}) || !slices.Equal(known.Drafts, []string{all[2].Version}) {
		t.Fatalf("the catalog is %+v", known)
	}
	for _, c := range []struct {
		want string
		text []byte
	}{
		{"had 5 before", signed(4, start.Add(day), own)},
		{"has expired", signed(6, start, own)},
		{"not signed by a trusted key", signed(6, start.Add(day), other)},
		{"not signed by a trusted key", bytes.Replace(valid, []byte(`"serial": 5`), []byte(`"serial": 9`), 1)},
		{"not a list of releases", []byte("<html>Log in")},
	} {
		put("list", c.text)
		if got := known.refresh(t.Context(), from, start).fault(start); !strings.Contains(got, c.want) {
			t.Errorf("the fault is %q, want %q", got, c.want)
		}
	}
	if got := known.refresh(t.Context(), Source{URL: from.URL}, start); !got.NoKey {
		t.Errorf("an unsigned build says %q", got.Problem)
	}
}

func TestMinorReleaseNamesItsRemovedAPIs(t *testing.T) {
	t.Parallel()
	doomed, err := doomedIn(strings.NewReader(`# TYPE apiserver_requested_deprecated_apis gauge
apiserver_requested_deprecated_apis{group="",removed_release="",resource="endpoints",subresource="",version="v1"} 1
apiserver_requested_deprecated_apis{group="a.k8s.io",removed_release="1.38",resource="soon",subresource="",version="v1beta1"} 1
apiserver_requested_deprecated_apis{group="a.k8s.io",removed_release="1.40",resource="later",subresource="",version="v1beta1"} 1
other 1
`))
	must(t, err)
	if got := (APIUse{Doomed: doomed}).describe(releases.Built("v1.38.0+kelp1")); !strings.HasSuffix(got, "in use: a.k8s.io/v1beta1/soon") {
		t.Error(got)
	}
}
