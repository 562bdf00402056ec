package backup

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
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// The names of a server's files in a snapshot, below the name of the server.
const (
	settingsFile = "settings.yaml" // its last valid configuration, with flags and variables
	manifestsDir = "manifests"
	chartsDir    = "charts"
	hostDir      = "host" // the configuration files and those that they refer to, by absolute path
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
	c.file(settingsFile, paths.LastConfig)
	configFile, err := filepath.Abs(cmp.Or(from.ConfigFile, os.Getenv(config.FileEnv), config.DefaultFile))
	if err != nil {
		return nil, fmt.Errorf("find configuration file: %w", err)
	}
	c.file(path.Join(hostDir, configFile), configFile)
	c.directory(path.Join(hostDir, config.DropIns(configFile)), config.DropIns(configFile), hasExtension(".yaml", ".yml"))
	for _, file := range from.referenced() {
		c.file(path.Join(hostDir, file), file)
	}
	c.directory(manifestsDir, paths.Manifests, isUserManifest)
	c.directory(chartsDir, paths.Charts, hasExtension(".tgz"))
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
	content, err := readRegular(file, snapshotfile.MaxFile)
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

// readRegular reads a regular file of a limited size. A pipe or a device would never end.
func readRegular(file string, limit int64) ([]byte, error) {
	switch info, err := os.Stat(file); {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular() || info.Size() > limit:
		return nil, fmt.Errorf("not a regular file of at most %s", printable.Size(limit))
	}
	return os.ReadFile(file)
}
