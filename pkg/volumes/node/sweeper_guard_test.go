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

func TestSourceOfMoveOutlastsAgeAndFullDiskUntilServerAgrees(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "deleted") // its machine knows no server
	storage := filepath.Dir(s.trash.Dir())
	dir := volumedir.Name("pvc-"+string(uuid.NewUUID()), "shop", "moved")
	must(t, os.Mkdir(filepath.Join(storage, dir), 0o777))
	must(t, volumedir.At(storage).Discard(t.Context(), dir, volumedir.Origin{Reason: volumedir.VolumeMoved}))
	s.short = func(string, int64) (bool, error) { return true, nil }
	s.warn = func(context.Context, string) {}
	for _, age := range []time.Duration{0, week + time.Hour} {
		must(t, s.sweep(t.Context(), time.Now().Add(age)))
		if !slices.Equal(left(), []string{"moved"}) {
			t.Fatalf("after %s, the trash has %v", age, left())
		}
	}
	s.Ask = allowingAll
	must(t, s.sweep(t.Context(), time.Now().Add(week+2*time.Hour)))
	if len(left()) > 0 {
		t.Errorf("the trash has %v", left())
	}
}

func TestSourceOfConversionExpiresOnlyIfServerAgrees(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "deleted") // its machine knows no server
	storage := filepath.Dir(s.trash.Dir())
	dir := volumedir.Name("pvc-"+string(uuid.NewUUID()), "shop", "converted")
	must(t, os.Mkdir(filepath.Join(storage, dir), 0o777))
	must(t, volumedir.At(storage).Discard(t.Context(), dir, volumedir.Origin{Reason: volumedir.Converted}))
	must(t, s.sweep(t.Context(), time.Now()))
	must(t, s.sweep(t.Context(), time.Now().Add(week+time.Hour)))
	if !slices.Equal(left(), []string{"converted"}) {
		t.Fatalf("without a server, the trash has %v", left())
	}
	s.Ask = allowingAll
	must(t, s.sweep(t.Context(), time.Now().Add(week+2*time.Hour)))
	if len(left()) > 0 {
		t.Errorf("the trash has %v", left())
	}
}
