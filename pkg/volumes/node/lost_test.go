package node

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestDataOfLostNodeOutlastsTimeAndFullDisk(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "deleted")
	storage, dir := filepath.Dir(s.trash.Dir()), volumedir.Name("pvc-"+string(uuid.NewUUID()), "shop", "newer")
	must(t, os.Mkdir(filepath.Join(storage, dir), 0o777), volumedir.At(storage).Discard(t.Context(), dir, volumedir.Origin{Reason: volumedir.NodeLost}))
	s.warn, s.short = func(context.Context, string) {}, func(string, int64) (bool, error) { return true, nil }
	must(t, s.sweep(t.Context(), time.Now()))
	must(t, s.sweep(t.Context(), time.Now().AddDate(1, 0, 0)))
	if !slices.Equal(left(), []string{"newer"}) {
		t.Errorf("%q are left", left())
	}
}
