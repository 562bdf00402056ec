package restic

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
)

// describeFiles prints what a backup must keep. Hard links depend on the device numbers in it.
const describeFiles = `find data -type f -printf '%p %n %m %s %T@\n' -o -printf '%p %y %l\n' | sort; cat data/a/file`

// Users and the nodes of earlier releases have restic 0.14, and share repositories with the shipped one.
func TestOldestAndShippedResticReadEachOther(t *testing.T) {
	t.Parallel()
	shipped := Repository{Program: restictest.Program(restictest.Shipped(t)), URL: t.TempDir(), Password: password, Urgent: true}
	oldest := shipped
	oldest.Program = restictest.Program(restictest.Oldest(t))
	if err := create(shipped); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	shell(t, dir, `mkdir -p data/a; echo first >data/a/file; ln data/a/file data/link; echo first >data/copy; ln -s a data/soft`)
	want := shell(t, dir, describeFiles)
	target := t.TempDir()
	if err := shipped.Restore(t.Context(), mustBackUp(t, oldest, dir+"/data"), target, RestoreOptions{Verify: true}); err != nil {
		t.Fatal(err)
	}
	if got := shell(t, target, describeFiles); got != want {
		t.Errorf("the shipped restic has restored\n%s\nwant\n%s", got, want)
	}

	shell(t, dir, `echo second >>data/a/file`)
	want = shell(t, dir, describeFiles)
	id := mustBackUp(t, shipped, dir+"/data")
	if err := shipped.Prune(t.Context(), []string{id}); err != nil {
		t.Fatal(err)
	}
	asUser := "RESTIC_PASSWORD=" + password + " '" + restictest.Oldest(t) + "' --quiet --no-cache --repo '" + shipped.URL + "' "
	target = t.TempDir()
	shell(t, target, asUser+"check --read-data; "+asUser+"restore latest --target .")
	if got := shell(t, target, describeFiles); got != want {
		t.Errorf("restic 0.14 has restored\n%s\nwant\n%s", got, want)
	}
}
