package backup

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/config"
)

// SetupFile is the name of the drop-in that kelp snapshot setup writes.
const SetupFile = "50-backups.yaml"

// DirectoryIn returns the directory that the content of a SetupFile names, or "".
func DirectoryIn(content []byte) (string, error) {
	cfg, _, err := config.Load(config.LoadOptions{File: os.DevNull, Replacement: &config.Text{Name: SetupFile, Data: content}})
	dir := cmp.Or(cfg.Snapshots.Dir, cfg.Snapshots.SharedDir)
	if err != nil || dir == "" {
		return "", err
	}
	return filepath.Clean(dir), nil
}

// CommonDirectory returns the directory that the SetupFile of each server names, or "" if they differ.
func CommonDirectory(byServer map[string]string) string {
	dirs := slices.Compact(slices.Sorted(maps.Values(byServer)))
	if len(dirs) != 1 {
		return ""
	}
	return dirs[0]
}
