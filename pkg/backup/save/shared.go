package save

import (
	"context"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// liveWhereMounted is Live for a Source whose directory may have been mounted or unmounted since.
func liveWhereMounted(ctx context.Context, from Source, r Request) (store.Entry, error) {
	from.Owner = from.Located()
	return Live(ctx, from, r)
}

// locate returns this server with the directory in which it can save now, and why that is not the directory of
// the cluster.
func (s *Scheduler) locate() (_ Source, away error) {
	from, _, _ := s.current.Peek()
	away = from.CheckMounted()
	s.unmounted.Store(away != nil)
	from.Owner = from.Assuming(away == nil)
	if away != nil {
		away = hint.New(away.Error()+"; this server saves backups on its own disk, in "+string(from.Dir), hint.Of(away))
	}
	return from, away
}
