package role

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// SaveFunc saves a snapshot of a directory of the datastore, and returns its path, "" if there is no data.
type SaveFunc func(ctx context.Context, dir string) (file string, err error)

// removal is the content of the file that marks a server as removed. Such a server never starts again, so
// its snapshots stay current. Other writers of the file store only a time.
type removal struct {
	Snapshots map[string]string `json:"snapshots"` // by directory
}

// saveSnapshots makes sure that each directory of the datastore has a snapshot. It does not save one twice:
// the service repeats a change that fails, and an interrupted one may have deleted the keys.
func saveSnapshots(ctx context.Context, p config.Paths, save SaveFunc) (removal, error) {
	r := removal{Snapshots: map[string]string{}}
	text, err := os.ReadFile(p.Removed)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("read list of snapshots: %w", err)
	}
	_ = json.Unmarshal(text, &r) // a time lists none
	dirs, err := datastore.Dirs(p)
	if err != nil {
		return r, err
	}
	for _, dir := range dirs {
		if atomicfile.Exists(r.Snapshots[dir]) {
			continue
		}
		file, err := save(ctx, dir)
		if err != nil {
			return r, hint.New(
				fmt.Sprintf("save snapshot of %s before it is deleted: %v; no data was deleted", dir, err),
				"fix the cause; if the data is damaged or not needed, move "+dir+" out of "+p.DataDir,
			)
		}
		r.Snapshots[dir] = file
		if err := atomicfile.WriteJSON(p.Removed, r); err != nil {
			return r, err
		}
	}
	return r, nil
}

func (r removal) log(ctx context.Context) {
	for _, file := range r.Snapshots {
		if file != "" {
			log.G(ctx).WithField("path", file).Warn("kept a snapshot of the former server; move it to a server, or delete it")
		}
	}
}
