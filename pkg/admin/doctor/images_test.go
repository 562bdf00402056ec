package doctor

import (
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/checks/storage"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
)

func TestEachMissingImageIsNamed(t *testing.T) {
	t.Parallel()
	full, off := imagestore.Absence{Server: "b", Reason: "not enough disk space"}, imagestore.Absence{Server: "c", Unreachable: true}
	var got []string
	for _, f := range issue.Group(storage.CheckImages(observe.Evidence{Images: observe.Images{List: []imagestore.Status{
		{Name: "lost:1", Missing: []imagestore.Absence{{Server: "a"}}},
		{Name: "lost:2", Missing: []imagestore.Absence{{Server: "a"}, off}},
		{Name: "shop:1", Servers: []string{"a"}, Missing: []imagestore.Absence{full, off}},
		{Name: "shop:2", Servers: []string{"a"}, Missing: []imagestore.Absence{full, off}},
	}}})) {
		got = append(got, string(f.Level)+": "+f.Text)
	}
	want := []string{
		"problem: imported image lost:1 is missing on all servers",
		"problem: imported image lost:2 is missing on all servers that respond",
		"warning: server b lacks the imported image shop:1, and 1 more like this",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if found := storage.CheckImages(observe.Evidence{}); len(found) > 0 {
		t.Errorf("without images: %v", found)
	}
}
