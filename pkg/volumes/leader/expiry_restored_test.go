package leader

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// answerOfFormat7 is the response that a node of format 7 reads.
type answerOfFormat7 struct{ Allowed, Diverged, ClaimIsBack, Recreated, LastOfDeleted bool }

// askAsAgent returns the response of the server if an agent of format 7 asks about an entry of its trash.
func (w *world) askAsAgent(e volumedir.Entry) (response answerOfFormat7) {
	endpoint := retention.ExpiryEndpoint{
		Connect:  func() (*volumes.Cluster, error) { return w.Cluster, nil },
		Identify: func(*http.Request) string { return "agent" },
		Paths:    w.keys,
	}
	body, err := json.Marshal(e)
	must(w.t, err)
	res := httptest.NewRecorder()
	endpoint.ServeHTTP(res, httptest.NewRequest(http.MethodPost, volumedir.ExpiryPath, bytes.NewReader(body)))
	must(w.t, json.Unmarshal(res.Body.Bytes(), &response))
	return response
}

func TestRestoredServerKeepsDataOfDeletedClaimUntilItsReview(t *testing.T) {
	w := newWorld(t)
	directory := filepath.Base(w.provision("data", "agent", "")) // as the snapshot has it
	epoch := fencing.Epoch{ID: "second", At: time.Now()}
	must(t, os.MkdirAll(filepath.Dir(w.keys.Epoch), 0o700), epoch.Write(w.keys.Epoch))

	back := volumedir.Entry{
		ID:        volumedir.NewID(),
		Origin:    volumedir.Origin{Claim: "shop/data", Reason: volumedir.ClaimDeleted, Shape: volumedir.Shape{Node: "agent"}},
		Directory: directory,
		Deleted:   epoch.At.AddDate(0, 0, -8),
	}
	shapeless := back
	shapeless.Shape = volumedir.Shape{}
	later := back
	later.Deleted = epoch.At.Add(time.Hour)
	gone := back
	gone.Claim = "shop/gone"
	gone.Directory = volumedir.Name("pvc-00000000-0000-0000-0000-000000000000", "shop", "gone")

	gap := copies.Gap{To: epoch.At}
	done := map[string]volumes.NodeReview{"agent": {Done: true}}
	for _, c := range []struct {
		name   string
		review volumes.Review
		keeps  bool
	}{
		{"missing", volumes.Review{}, true},
		{"of an earlier restore", volumes.Review{Epoch: "first", Gap: gap, Nodes: done}, true},
		{"of an earlier rollback", volumes.Review{Epoch: "first", Gap: gap, WantsBackups: true}, true},
		{"running", volumes.Review{Epoch: epoch.ID, Gap: gap}, true},
		{"done", volumes.Review{Epoch: epoch.ID, Gap: gap, Nodes: done}, false},
	} {
		if c.review.Epoch != "" {
			must(t, state.Put(t.Context(), w.Documents, volumes.ReviewDocument, c.review))
		}
		want := answerOfFormat7{Allowed: !c.keeps, ClaimIsBack: c.keeps}
		for _, e := range []volumedir.Entry{back, shapeless} {
			if got := w.askAsAgent(e); got != want {
				t.Errorf("the review is %s: an entry with the node %q gets %+v, want %+v", c.name, e.Shape.Node, got, want)
			}
		}
		if !w.askAsAgent(later).Allowed || !w.askAsAgent(gone).Allowed {
			t.Errorf("the review is %s: data that the restore does not affect may not expire", c.name)
		}
	}
}
