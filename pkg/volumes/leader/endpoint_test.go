package leader

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestEndpointAllowsOnlyWhatIsGranted(t *testing.T) {
	w := newWorld(t)
	c := newController(w.Cluster, w.dir, fencing.Epoch{})
	r, err := c.create(t.Context(), repository.Record{Volume: "pvc-1", Location: w.dir, Created: true})
	must(t, err)
	id := fmt.Sprintf("%x", sha256.Sum256([]byte("content")))
	var at job.Target
	grantTo := func(machine string, a repository.Access) {
		at, err = c.grant(t.Context(), r, repository.Grant{Machine: machine, Access: a})
		must(t, err)
	}
	expect := func(machine, request, body string, status int) string {
		t.Helper()
		settings := &tls.Config{InsecureSkipVerify: true}
		if machine != "" {
			pair, err := tls.LoadX509KeyPair(w.machines[machine].Identity.Cert, w.machines[machine].Identity.Key)
			must(t, err)
			settings.Certificates = []tls.Certificate{pair}
		}
		words := strings.Fields(request)
		req, err := http.NewRequest(words[0], w.url+repository.Path+r.Name+"/"+at.Grant+"/"+words[1], strings.NewReader(body))
		must(t, err)
		if len(words) > 2 {
			req.Header.Set("Range", words[2])
		}
		res, err := (&http.Transport{TLSClientConfig: settings, DisableKeepAlives: true}).RoundTrip(req)
		must(t, err)
		defer res.Body.Close()
		text, _ := io.ReadAll(res.Body)
		if res.StatusCode != status {
			t.Errorf("%s by %q: status %d, want %d: %s", request, machine, res.StatusCode, status, text)
		}
		return string(text)
	}

	grantTo("agent", repository.AccessAppend)
	expect("", "GET data/", "", http.StatusUnauthorized)
	expect("server", "GET data/", "", http.StatusForbidden)
	expect("server", "GET secrets", "", http.StatusForbidden)
	expect("agent", "POST data/"+id, "content", http.StatusOK)
	expect("agent", "POST data/"+id, "other content", http.StatusBadRequest)
	expect("agent", "DELETE data/"+id, "", http.StatusForbidden)
	expect("agent", "POST config", "content", http.StatusForbidden)
	expect("agent", "POST keys/"+id, "content", http.StatusForbidden)
	expect("agent", "GET data/..%2f..%2fother", "", http.StatusBadRequest)
	expect("agent", "GET data/"+id+" bytes=7-9", "", http.StatusRequestedRangeNotSatisfiable)
	if got := expect("agent", "GET data/"+id+" bytes=1-3", "", http.StatusPartialContent); got != "ont" {
		t.Errorf("the range contains %q", got)
	}
	expect("agent", "POST locks/"+id, "content", http.StatusOK)
	expectFiles(t, r.Path()+"/*", 1) // data, and no lock or partial file

	earlier := at
	grantTo("agent", repository.AccessRead)
	expect("agent", "POST index/"+id, "content", http.StatusForbidden)
	at = earlier
	expect("agent", "GET data/", "", http.StatusForbidden)

	grantTo("server", repository.AccessDelete)
	expect("server", "DELETE data/"+id, "", http.StatusOK)
	expect("server", "HEAD data/"+id, "", http.StatusNotFound)
	must(t, c.revoke(t.Context(), r, nil, nil))
	expect("server", "GET data/", "", http.StatusForbidden)
}
