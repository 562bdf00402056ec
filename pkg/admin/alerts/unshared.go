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
	wanted  ledger // what it would have if its disk worked
}

// load adds the alerts of the file to a ledger.
func (f *unsharedFile) load(ctx context.Context, alerts ledger) {
	f.use(ctx, func() (stored ledger, err error) {
		_, err = atomicfile.ReadJSON(f.path, &stored)
		return stored, err
	})
	f.wanted = f.content
	alerts.merge(f.content, time.Now())
}

// save writes the opinions that a receiver knows, and the current state of the alerts that the file has.
func (f *unsharedFile) save(ctx context.Context, alerts ledger, own opinions) {
	told := ledger{}
	for key, a := range alerts {
		_, isSaved := f.wanted[key]
		isTold := own[key] && a.Told != ""
		if isSaved || isTold {
			told[key] = a
		}
	}
	if len(told) > 0 && !maps.Equal(told, f.content) {
		f.use(ctx, func() (ledger, error) { return told, atomicfile.WriteJSON(f.path, told) })
	}
	f.wanted = told
	for key := range told {
		delete(own, key) // the receiver waits for its end, so it cannot be withdrawn
	}
}

func (f *unsharedFile) remove(ctx context.Context) {
	f.wanted = nil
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
