package setup

import (
	"fmt"
	"path"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup/s3keys"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
)

// Plan is the change that all servers make.
type Plan struct {
	// Settings has the new values by the names of their flags.
	Settings map[string][]string `json:"settings"`
	// Keys and CA are the new content of the Secret. Without keys, the servers keep their credentials.
	Keys *s3keys.Keys `json:"keys,omitempty"`
	CA   []byte       `json:"ca,omitempty"`
	// NamesDirectory is set if the user has named the directory. Only that makes an empty one a place for backups.
	NamesDirectory bool `json:"namesDirectory,omitempty"`
}

func (p Plan) set(flag, value string) { p.Settings[flag] = []string{value} }

// get returns the new value of a setting, or "".
func (p Plan) get(flag string) string { return strings.Join(p.Settings[flag], "") }

// hasDirectory reports whether the place of the plan is a directory.
func (p Plan) hasDirectory() bool { return p.get(sharedDirFlag) != "" && p.get("s3-bucket") == "" }

// setDefault sets a value unless the user has given one.
func (p Plan) setDefault(flag, value string) {
	if _, given := p.Settings[flag]; !given {
		p.set(flag, value)
	}
}

// Sets reports whether a plan can change a setting.
func Sets(f config.Field) bool {
	section, _, _ := strings.Cut(f.Path, ".")
	ofBackups := section == "snapshots" || section == "s3"
	return ofBackups && f.Change == config.Live
}

// Into returns a completed configuration with the settings of the plan, or an error if that is invalid.
func (p Plan) Into(cfg config.Config) (config.Config, error) {
	var paths []string
	for flag := range p.Settings {
		f, _ := config.FieldByFlag(flag)
		if !Sets(f) {
			return cfg, fmt.Errorf("kelp snapshot setup cannot change --%s: set it in the configuration file", flag)
		}
		paths = append(paths, f.Path)
	}
	values, origins, err := config.Load(config.LoadOptions{NoFile: true, Flags: p.Settings})
	if err != nil {
		return cfg, err
	}
	cfg = cfg.Merge(values, paths)
	return cfg, cfg.Validate(origins)
}

// Place returns the URL of the folder or the directory to which a configuration sends backups.
func Place(cfg config.Config) string {
	if cfg.S3.Enabled() {
		return store.S3Scheme + path.Join(cfg.S3.Bucket, cfg.S3.Folder)
	}
	return cfg.SnapshotDir()
}
