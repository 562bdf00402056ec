package volumes

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestDrillOnlyReadsTheBackupsOfTheOriginal(t *testing.T) {
	t.Parallel()
	ctx, shared, own := t.Context(), Location{Path: t.TempDir()}, Location{Path: t.TempDir()}
	original, err := NewStores(nil).of(ctx, shared, "repo", accessDelete)
	must(t, err)
	must(t, original.put(ctx, "config", strings.NewReader("key"), 3))

	stores := NewStores(nil)
	stores.WriteOnlyTo(own.Path)
	files, err := stores.of(ctx, shared, "repo", accessDelete)
	must(t, err)
	for _, err := range []error{files.put(ctx, "config", strings.NewReader("x"), 1), files.remove(ctx, "config"), files.destroy(ctx)} {
		if !errors.Is(err, errReadOnly) {
			t.Errorf("a change returned %v", err)
		}
	}
	if size, err := files.size(ctx, "config"); size != 3 || err != nil {
		t.Errorf("the file has %d bytes: %v", size, err)
	}
	files, err = stores.of(ctx, own, "repo", accessDelete)
	must(t, err)
	must(t, files.put(ctx, "config", strings.NewReader("x"), 1))
}

func TestWhenARecoveryMayReplaceAVolume(t *testing.T) {
	t.Parallel()
	now := time.Now()
	soon, past := now.Add(time.Minute), now.Add(-time.Minute)
	for name, c := range map[string]struct {
		recovery         Recovery
		inSnapshot, want bool
	}{
		"requested":                 {Recovery{RollBack: true, Snapshot: "s", Expires: soon}, true, true},
		"not requested":             {Recovery{Snapshot: "s", Expires: soon}, true, false},
		"requested long ago":        {Recovery{RollBack: true, Snapshot: "s", Expires: past}, true, false},
		"snapshot lacks the volume": {Recovery{RollBack: true, Snapshot: "s", Expires: soon}, false, false},
		"snapshot without volumes":  {Recovery{RollBack: true, Expires: soon}, false, true},
	} {
		if got := (recovery{Recovery: c.recovery}).mayReplace(c.inSnapshot, now); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
