package state_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// A change must not cost more if the directory has many documents.
func TestMirrorReadsOnlyWhatChanges(t *testing.T) {
	t.Parallel()
	s, _ := servers(t)
	ctx, stop := context.WithCancel(t.Context())
	set := func(name string, value int) {
		t.Helper()
		if err := state.Update(ctx, s, name, func(content *int) error { *content = value; return nil }); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 20 {
		set(fmt.Sprintf("dir/%d", i), i)
	}
	set("directory/other", 1)
	listed, changes := make(chan int, 10), make(chan string, 100)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		_ = state.Mirror(ctx, s, "dir", func(all map[string]int) { listed <- len(all) }, func(name string, content *int) {
			if content == nil {
				changes <- name + " deleted"
				return
			}
			changes <- fmt.Sprintf("%s=%d", name, *content)
		})
	})
	if n := <-listed; n != 20 {
		t.Errorf("listed %d documents, want 20", n)
	}
	set("dir/7", 70)
	set("directory/other", 2)
	if err := state.Delete(ctx, s, "dir/8"); err != nil {
		t.Fatal(err)
	}
	set("dir/new", 1)
	var got []string
	for len(got) < 3 {
		select {
		case c := <-changes:
			got = append(got, c)
		case <-time.After(time.Minute):
			t.Fatalf("only got %v", got)
		}
	}
	if diff := cmp.Diff([]string{"7=70", "8 deleted", "new=1"}, got); diff != "" || len(changes)+len(listed) > 0 {
		t.Errorf("%s, %d more changes, listed %d more times", diff, len(changes), len(listed))
	}
}
