package installation

import (
	"context"
	"encoding/json"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/packaging"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/initsystem"
	"github.com/kelp-project/kelp/pkg/internal/program"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
	"github.com/kelp-project/kelp/pkg/version"
)

// TakeBackSuffix follows the UID of an Upgrade wherever its way back must be told from its way there.
const TakeBackSuffix = "/back"

// maxLeft and maxKnown limit the lists of a record.
const maxLeft, maxKnown = 20, 100

// Installation is the running version on this machine.
type Installation struct {
	store   bootguard.Store
	version string
	program string
	root    string // of the file system
	files   fs.FS
	reload  func(context.Context) error
}

// At returns the installation of this process.
func At(p config.Paths) Installation {
	path, _ := program.Path() // without it, no file is taken for its own
	return Installation{
		store: bootguard.Store{Dir: p.Upgrade}, version: version.Version, program: path, root: "/", files: packaging.FS, reload: initsystem.Reload,
	}
}

// IsPackaged reports whether a package has installed a program.
func IsPackaged(program string) bool { return strings.HasPrefix(program, "/usr/bin/") }

// record is what the versions of a machine tell each other.
type record struct {
	// Version is the last one that was confirmed.
	Version string               `json:"version"`
	Left    []restartreport.Left `json:"left,omitempty"`
	// Known has the checksums of the packaged files of the versions that have run here.
	Known    []string      `json:"known,omitempty"`
	Replaced []replacement `json:"replaced,omitempty"`
}

func (i Installation) recordFile() string { return filepath.Join(i.store.Dir, "installation.json") }

// read returns an empty record for a damaged one. Then files count as changed by the user.
func (i Installation) read() (r record) {
	if _, err := atomicfile.ReadJSON(i.recordFile(), &r); err != nil {
		return record{}
	}
	return r
}

func (i Installation) write(r record) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := atomicfile.MkdirAll(i.store.Dir, 0o700); err != nil {
		return err
	}
	_, err = atomicfile.WriteIfChanged(i.recordFile(), text, 0o600)
	return err
}

// Describe returns what the node reports. It does not wait for Confirm.
func (i Installation) Describe() restartreport.Installation {
	return restartreport.Installation{
		Line: releases.Built(i.version).Line(), Packaged: IsPackaged(i.program), Left: i.left(i.read()), Unconfirmed: i.store.State().Pending != nil,
	}
}

// left returns the newer versions that have run here, or have failed to start.
func (i Installation) left(r record) []restartreport.Left {
	upgrades := i.store.State()
	var requestedBy string
	switch {
	case upgrades.Pending != nil:
		requestedBy = upgrades.Pending.RequestedBy
	case upgrades.Last != nil:
		requestedBy = upgrades.Last.RequestedBy
	}
	all := append(r.Left, restartreport.Left{Version: r.Version, ByUpgrade: strings.HasSuffix(requestedBy, TakeBackSuffix)})
	if last := upgrades.Last; last != nil && !last.Succeeded {
		all = append(all, restartreport.Left{Version: last.To})
	}
	var newer []restartreport.Left
	for _, l := range all {
		if releases.Compare(l.Version, i.version) > 0 && !slices.Contains(newer, l) {
			newer = append(newer, l)
		}
	}
	return newer[max(len(newer)-maxLeft, 0):]
}

// Confirm records that this version stays, and installs its unit and its scripts. It is safe to repeat.
func (i Installation) Confirm(ctx context.Context) error {
	r := i.read()
	due, err := i.outdatedFiles(&r)
	if err != nil {
		return err
	}
	if r.Version != i.version { // a repetition keeps what the first attempt has recorded
		r.remember(due, r.Version)
	}
	r.Left = i.left(r)
	r.Version = i.version
	if err := i.write(r); err != nil {
		return err
	}
	if err := i.replace(ctx, due); err != nil {
		return err
	}
	return i.addNeedrestartRule()
}

// Adopt installs the files of the version that is about to replace a running program.
func (i Installation) Adopt(ctx context.Context, files fs.FS, runningProgram, runningVersion string) error {
	i.files = files
	i.program = runningProgram
	r := i.read()
	due, err := i.outdatedFiles(&r)
	if err != nil {
		return err
	}
	r.remember(due, runningVersion)
	if err := i.write(r); err != nil {
		return err
	}
	return i.replace(ctx, due)
}
