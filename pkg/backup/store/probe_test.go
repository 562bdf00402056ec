package store

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/s3keys"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func TestProbeFindsEachMissingPermission(t *testing.T) {
	t.Parallel()
	for _, forbidden := range []string{"", http.MethodGet, http.MethodPut, http.MethodDelete} {
		objects := &lockedStore{content: map[string][]byte{}, written: map[string]time.Time{}}
		web := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == forbidden && !r.URL.Query().Has("list-type") {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			objects.ServeHTTP(w, r)
		}))
		t.Cleanup(web.Close)
		cfg := config.Default().S3
		cfg.Endpoint = web.URL
		cfg.Bucket = "backups"
		cfg.SkipTLSVerify = true
		b, err := OpenWithKeys(cfg, s3keys.Keys{Access: "id", Secret: "secret"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		err = b.Probe(t.Context())
		switch {
		case forbidden == "" && err != nil:
			t.Error(err)
		case forbidden != "" && !strings.Contains(hint.Of(err), "s3:DeleteObject"):
			t.Errorf("without %s: got %v with the hint %q", forbidden, err, hint.Of(err))
		}
		objects.locked(func() {
			if len(objects.content) > 0 && forbidden != http.MethodDelete {
				t.Errorf("without %q: an object is left", forbidden)
			}
		})
	}
}
