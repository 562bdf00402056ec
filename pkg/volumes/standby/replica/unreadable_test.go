package replica

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestCopyOfUnreadablePairGoesToTrashAndStays(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(file string) error{
		"truncated": func(file string) error { return os.Truncate(file, 20) },
		"missing":   os.Remove,
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			must(t, damage(filepath.Join(s.storage.PairDir(volumedir.Receiving, pairID), stateFile)))
			restarted := NewStore(s.dir, s.now)
			for range 2 {
				must(t, restarted.Retire(t.Context(), pairID, volumedir.Origin{Reason: volumedir.StandbyEnded}))
			}
			entries, err := s.storage.Trash().List()
			if err != nil || len(entries) != 1 || entries[0].Expendable() {
				t.Fatalf("the trash contains %+v, want one entry that does not expire: %v", entries, err)
			}
			s.expectFiles("the end of the pair", "good", "secret")
		})
	}
}
