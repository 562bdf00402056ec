package images

import "testing"

func TestImageIsPendingUntilItsArchiveIsHandled(t *testing.T) {
	t.Parallel()
	a := newArchives(t, newStore(t))
	i := &Importer{dir: a.dir}
	expect := func(when, ref string, present, want bool) {
		t.Helper()
		if got := i.Pending(ref, present); got != want {
			t.Errorf("%s: Pending(%s, %t) = %t", when, ref, present, got)
		}
	}
	expect("before the start", "web:1", false, true)
	i.scan(testContext(t), a)
	expect("without archives", "web:1", false, false)

	first, _ := makeArchive(t, "docker.io/library/web:1", "first")
	drop(t, a, "web.tar", first)
	drop(t, a, "broken.tar", []byte("no archive"))
	expect("with new archives", "web:1", false, true)
	i.scan(testContext(t), a)
	expect("after their import", "web:1", true, false)
	expect("after their import", "other:1", false, false)
	expect("after a removal", "web:1", false, true)

	drop(t, a, "web.tar", gzipped(t, first))
	expect("with a changed archive", "web:1", true, true)
	expect("with a changed archive", "other:1", true, false)
	i.stopped.Store(true)
	expect("after a failure", "web:1", false, false)
}
