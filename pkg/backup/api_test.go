package backup

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

// Server-side apply gives kelp only the fields that it sends, also the empty ones.
func TestSnapshotIsAppliedWithAllFields(t *testing.T) {
	t.Parallel()
	var e Entry
	e.Name, e.Created = "a", time.Unix(60, 5).In(time.FixedZone("", 3600))
	c := fakeCluster("one", "gone")
	if err := c.apply(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	o, err := c.dynamic.Resource(apis.Snapshots).Get(t.Context(), "a", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"apiVersion":"kelp.io/v1","kind":"Snapshot","metadata":{"labels":{"kelp.io/node":"one"},"name":"a"},` +
		`"spec":{"created":"1970-01-01T00:01:00Z","location":"","node":"","pinned":false,"reason":""},` +
		`"status":{"keys":0,"message":"","revision":0,"sha256":"","size":0,"state":"Good","uploaded":"","verified":"1970-01-01T00:00:00Z"}}`
	if text, err := o.MarshalJSON(); strings.TrimSpace(string(text)) != want {
		t.Errorf("%s, %v; want %s", text, err, want)
	}
	if stored, err := apis.Decode[apis.Snapshot](o); err != nil || !upToDate(stored, e) {
		t.Errorf("the object would be written again: %+v, %v", stored, err)
	}
}
