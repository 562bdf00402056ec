package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

const (
	dropInName   = backup.SetupFile
	dropInHeader = "# Written by kelp snapshot setup. You can edit these settings, which override the main file.\n"
)

// dropIn is the file in which a server has its part of the settings.
type dropIn struct {
	file string
	// joined is set if the server gets the settings of the cluster from the cluster state.
	joined bool
}

// checkEffect returns an error if another source of the server would override or contradict a change.
func (d dropIn) checkEffect(changes []config.Change, origins config.Origins) error {
	for _, c := range changes {
		from, set := origins[c.Setting]
		if !set || from.File == d.file {
			continue
		}
		ofService := from.Flag != "" || from.Env != ""
		laterFile := filepath.Dir(from.File) == filepath.Dir(d.file) && from.File > d.file
		contradictsCluster := d.joined && c.Scope == "cluster"
		if ofService || laterFile || contradictsCluster {
			return hint.New(fmt.Sprintf("%s sets %s to another value", from, c.Setting), "remove it there; a flag or variable of the service then needs a restart")
		}
	}
	return nil
}

// content returns the file with the settings of a plan, or nil if it has none. Its other settings stay.
// Origins are those of the server's configuration.
func (d dropIn) content(p Plan, origins config.Origins) ([]byte, error) {
	before, err := os.ReadFile(d.file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	cfg, written, err := config.Load(config.LoadOptions{File: os.DevNull, Replacement: &config.Text{Name: d.file, Data: before}, Flags: p.Settings})
	if err != nil {
		return nil, err
	}
	for _, f := range config.Fields() {
		_, set := origins[f.Path]
		clearsNothing := !set && p.get(f.Flag) == ""
		fromCluster := d.joined && f.Scope == "cluster"
		if clearsNothing || fromCluster {
			delete(written, f.Path)
		}
	}
	text, err := cfg.ExplicitYAML(written)
	if err != nil || len(text) == 0 {
		return nil, err
	}
	return append([]byte(dropInHeader), text...), nil
}

// directory returns the directory that the file names, or "".
func (d dropIn) directory() (string, error) {
	content, err := os.ReadFile(d.file)
	if err != nil {
		return "", err
	}
	return backup.DirectoryIn(content)
}

func (d dropIn) write(content []byte) error {
	if content == nil {
		return atomicfile.Remove(d.file)
	}
	if err := atomicfile.MkdirAll(filepath.Dir(d.file), 0o755); err != nil {
		return err
	}
	_, err := atomicfile.WriteIfChanged(d.file, content, 0o600)
	return err
}
