package disk

import "testing"

func TestSpareTempDirIsUsedOnlyWithoutTheOwn(t *testing.T) {
	own, spare := t.TempDir(), t.TempDir()
	for dir, want := range map[string]string{own: own, own + "/missing": spare, "/proc": spare} {
		if got := TempDir(dir, spare); got != want {
			t.Errorf("instead of %s: %s, want %s", dir, got, want)
		}
	}
}
