package alerts

import (
	"context"
	"maps"
	"path/filepath"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// unsharedFile keeps the alerts that an isolated server has sent, until the cluster state has them.
// Otherwise nobody would end them after a restart of that server.
type unsharedFile struct {
	path    string
	content ledger
}

// load adds the alerts of the file to a ledger.
func (f *unsharedFile) load(ctx context.Context, alerts ledger, own opinions) {
	f.use(ctx, func() (stored ledger, err error) {
		_, err = atomicfile.ReadJSON(f.path, &stored)
		return stored, err
	})
	alerts.merge(f.content, time.Now())
	own.note(nil, alerts)
}

// save writes the opinions that a receiver knows.
func (f *unsharedFile) save(ctx context.Context, alerts ledger, own opinions) {
	told := ledger{}
	for key := range own {
		if alerts[key].Told != "" {
			told[key] = alerts[key]
		}
	}
	if len(told) > 0 && !maps.Equal(told, f.content) {
		f.use(ctx, func() (ledger, error) { return told, atomicfile.WriteJSON(f.path, told) })
	}
}

func (f *unsharedFile) remove(ctx context.Context) {
	if len(f.content) > 0 {
		f.use(ctx, func() (ledger, error) { return nil, atomicfile.Remove(f.path) })
	}
}

// use makes a call that returns what the file then has. A broken disk must not hold up the alert about it.
func (f *unsharedFile) use(ctx context.Context, call func() (ledger, error)) {
	request := disk.Request{Dir: filepath.Dir(f.path), Operation: "keep alerts in", Limit: shareTimeout}
	content, err := disk.Ask(ctx, request, call)
	if err != nil {
		log.G(ctx).WithError(err).WithField("path", f.path).Debug("failed to keep alerts for a restart")
		return
	}
	f.content = content
}
