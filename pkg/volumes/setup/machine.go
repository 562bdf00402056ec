package setup

import (
	"context"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Machine is what a setup needs to know about this machine.
type Machine struct {
	Storage string // the storage directory
	RunDir  string // a reboot empties it
	Fstab   string
	// StopPods stops the containers of the pods with some UIDs.
	StopPods func(ctx context.Context, uids []string) error
	// Reload tells the init system that Fstab has changed.
	Reload func(context.Context)
}

// MachineOf returns the Machine with a configuration.
func MachineOf(cfg config.Config) (Machine, error) {
	paths := cfg.Paths()
	m := Machine{Storage: paths.LocalStorage, RunDir: paths.RunDir, Fstab: "/etc/fstab", StopPods: node.MachineOf(cfg).StopPods}
	m.Reload = func(ctx context.Context) {
		_, _ = child.Output(ctx, "systemctl", "daemon-reload") // the next boot reads the file, also without systemd
	}
	return m, disk.LoadThresholds(paths.RunDir)
}

func (m Machine) storage() volumedir.Storage { return volumedir.At(m.Storage) }
func (m Machine) recordFile() string         { return m.Storage + ".setup" }
func (m Machine) image() string              { return m.Storage + ".img" }
func (m Machine) staging() string            { return filepath.Join(m.Storage+".new", "mount") }

// record is the intent of a setup. It is written before anything is formatted.
type record struct {
	// UUID is that of the new file system. It tells the signature of an interrupted run from all others.
	UUID string `json:"uuid"`
	// Disk is the device, or "" for a file.
	Disk string `json:"disk,omitempty"`
	// Old is the path that the former directory gets.
	Old string `json:"old"`
	// HasData is set if that directory had anything in it.
	HasData bool `json:"hasData,omitempty"`
}

// ownsImage reports whether the setup of a record has created the file.
func (r record) ownsImage() bool { return r.UUID != "" && r.Disk == "" }

// rename is os.Rename within one directory, and outlasts a power cut.
func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(to))
}

// exists also finds a link that leads nowhere.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func hasEntries(dir string) bool {
	entries, _ := os.ReadDir(dir) // it need not exist
	return len(entries) > 0
}
