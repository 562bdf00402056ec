package setup

import (
	"context"
	"maps"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// The settings of directories. Until format 7, the setup wrote its directory to dirSetting on each server.
const (
	dirSetting    = "snapshots.dir"
	dirFlag       = "snapshot-dir"
	sharedDirFlag = "snapshot-shared-dir"
)

// release is the change with which a server gives up the snapshots.dir in its drop-in.
type release struct {
	to      dropIn
	content []byte
	// dir is the value of snapshots.dir afterwards, which another file or a flag can set.
	dir    string
	needed bool
}

func (s Server) prepareRelease() (r release, err error) {
	cfg, origins, err := s.Source.Load(nil)
	if err != nil {
		return r, err
	}
	r.to, err = s.dropIn(cfg)
	if err != nil {
		return r, err
	}
	r.dir = cfg.Snapshots.Dir
	r.needed = origins[dirSetting].File == r.to.file
	if !r.needed {
		return r, nil
	}
	others := maps.Clone(origins)
	delete(others, dirSetting)
	r.content, err = r.to.content(Plan{}, others)
	if err != nil {
		return r, err
	}
	files := config.LoadOptions{File: s.Source.File, DropIn: &config.Text{Name: r.to.file, Data: r.content}}
	if !atomicfile.Exists(files.File) {
		files.Replacement = &config.Text{Name: files.File}
	}
	after, _, err := config.Load(files)
	r.dir = after.Snapshots.Dir
	return r, err
}

// release removes snapshots.dir from the drop-in, so that the directory of the cluster applies.
func (s Server) release() error {
	r, err := s.prepareRelease()
	if err != nil || !r.needed {
		return err
	}
	return r.to.write(r.content)
}

// tryDirectory checks the directory of a plan, and returns the server's configuration after all steps.
func (s Server) tryDirectory(ctx context.Context, p Plan, next config.Config) (config.Config, error) {
	r, err := s.prepareRelease()
	if err != nil {
		return next, err
	}
	next.Snapshots.Dir = r.dir
	owner := store.OwnerOf(next)
	if !owner.Shares() {
		return next, nil
	}
	if err := disk.AcceptsWrites(ctx, string(owner.Dir)); err != nil {
		return next, err
	}
	if p.NamesDirectory {
		err = owner.CheckNotLost(owner.Dir)
	} else {
		err = owner.CheckMounted()
	}
	if err != nil {
		return next, err
	}
	return next, owner.Dir.Probe()
}

// mark makes the server recognize the directory of a plan as mounted.
func (s Server) mark(ctx context.Context, p Plan) error {
	c, err := s.prepare(p)
	if err != nil {
		return err
	}
	next, err := s.tryDirectory(ctx, p, c.next)
	owner := store.OwnerOf(next)
	if err != nil || !owner.Shares() {
		return err
	}
	return owner.Dir.Mark()
}

// describe returns the directory that the server's drop-in names.
func (s Server) describe() (answer, error) {
	to, err := s.dropIn(s.Running())
	if err != nil {
		return answer{}, err
	}
	a := answer{Joined: to.joined, HasDropIn: atomicfile.Exists(to.file)}
	if a.HasDropIn {
		a.Dir, err = to.directory()
	}
	return a, err
}

// switchToDirectory follows the step after which all servers know the directory of the cluster. Only then may they
// give up their former setting, or they would save on their own disks in between.
func (c *Cluster) switchToDirectory(ctx context.Context) error {
	if err := c.askAll(ctx, stepRelease, Plan{}); err != nil {
		return err
	}
	for _, server := range c.servers() {
		if err := c.confirm(ctx, server, map[string][]string{dirFlag: {c.ownDirs[server.Name]}}); err != nil {
			return err
		}
	}
	return nil
}

// overrides reports whether a value of snapshots.dir keeps a server away from the directory of the cluster.
func overrides(dir, shared string) bool {
	return dir != "" && filepath.Clean(dir) != filepath.Clean(shared)
}
