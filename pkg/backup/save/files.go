package save

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/manifests"
	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// collector reads the files of this server for a snapshot. One that cannot be read does not prevent
// the snapshot.
type collector struct {
	add     func(snapshotfile.File) error
	missing []string
	err     error // of add
}

// ownFiles calls add for each file of this server, and returns those that could not be read.
func ownFiles(from Source, add func(snapshotfile.File) error) (missing []string, err error) {
	c, paths := &collector{add: add}, from.Paths
	c.file(backup.SettingsFile, paths.LastConfig)
	configFile, err := filepath.Abs(cmp.Or(from.ConfigFile, os.Getenv(config.FileEnv), config.DefaultFile))
	if err != nil {
		return nil, fmt.Errorf("find configuration file: %w", err)
	}
	c.file(path.Join(backup.HostDir, configFile), configFile)
	c.directory(path.Join(backup.HostDir, config.DropIns(configFile)), config.DropIns(configFile), hasExtension(".yaml", ".yml"))
	for _, file := range from.referenced() {
		c.file(path.Join(backup.HostDir, file), file)
	}
	c.directory(backup.ManifestsDir, paths.Manifests, isUserManifest)
	c.directory(backup.ChartsDir, paths.Charts, hasExtension(".tgz"))
	return c.missing, c.err
}

func hasExtension(extensions ...string) func(string) bool {
	return func(name string) bool {
		return slices.Contains(extensions, strings.ToLower(path.Ext(name)))
	}
}

// isUserManifest reports whether a file of the manifests directory is a manifest of the user, or
// disables one.
func isUserManifest(name string) bool {
	_, notPackaged := fs.Stat(manifests.FS, name)
	return notPackaged != nil && hasExtension(".yaml", ".yml", ".json", ".skip")(name)
}

// directory adds the wanted files below a directory, but no hidden ones. It follows links to files.
func (c *collector) directory(name, dir string, wanted func(relative string) bool) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(relative string, d fs.DirEntry, err error) error { // returns no error
		hidden := relative != "." && strings.HasPrefix(path.Base(relative), ".")
		switch {
		case err != nil:
			c.lack(filepath.Join(dir, relative), err)
		case hidden && d.IsDir():
			return fs.SkipDir
		case !hidden && !d.IsDir() && wanted(relative):
			c.file(path.Join(name, relative), filepath.Join(dir, relative))
		}
		return nil
	})
}

// file adds a file if it exists.
func (c *collector) file(name, file string) {
	if c.err != nil {
		return
	}
	content, err := backup.ReadRegular(file, snapshotfile.MaxFile)
	if err != nil {
		c.lack(file, err)
		return
	}
	c.err = c.add(snapshotfile.File{Name: name, Content: content})
}

func (c *collector) lack(file string, err error) {
	if !errors.Is(err, fs.ErrNotExist) {
		c.missing = append(c.missing, fmt.Sprintf("%s: %v", file, err))
	}
}
