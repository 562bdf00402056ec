package setup

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"

	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// overhead is what a small btrfs takes for its metadata, with room for the first writes, in bytes.
const overhead = 160 << 20

// ErrDone reports a machine that needs no setup.
var ErrDone = errors.New("is on btrfs already")

// Request says where the file system goes. Exactly one field must be set.
type Request struct {
	Disk string // a block device
	Size int64  // of a file, in bytes
}

// Plan is a setup that has passed all checks.
type Plan struct {
	// Finishes is set if only the switch of an interrupted run is left. Then nothing is formatted.
	Finishes bool

	record
	earlier record // of an interrupted run, or zero
	machine Machine
	request Request
	size    int64 // of the file system
	used    int64 // by the storage directory
	pods    int   // that use it
}

// Plan checks a request, and changes nothing.
func (m Machine) Plan(ctx context.Context, r Request) (p Plan, err error) {
	p = Plan{machine: m, request: r}
	p.Finishes, err = atomicfile.ReadJSON(m.storage().SwitchFile(), &p.record)
	if err != nil || p.Finishes {
		return p, err
	}
	if _, err := exec.LookPath("mkfs.btrfs"); err != nil {
		return p, hint.Wrap(btrfs.ErrNoProgram, "apt-get install btrfs-progs")
	}
	if btrfs.Check(m.Storage) == nil {
		return p, fmt.Errorf("%s %w", m.Storage, ErrDone)
	}
	if (r.Disk == "") == (r.Size == 0) {
		return p, hint.New("the volumes need either a spare disk or a file", "pass one of --disk /dev/NAME and --size 50Gi")
	}
	if _, err := atomicfile.ReadJSON(m.recordFile(), &p.earlier); err != nil {
		return p, err
	}
	p.record = record{UUID: string(uuid.NewUUID()), Disk: r.Disk, Old: m.Storage + ".old", HasData: hasEntries(m.Storage)}
	for i := 2; exists(p.Old); i++ {
		p.Old = fmt.Sprint(m.Storage, ".old", i)
	}
	if err := p.inspectStorage(ctx); err != nil {
		return p, err
	}
	if err := p.inspectTarget(ctx); err != nil {
		return p, err
	}
	if need := p.used + overhead + (disk.Space{Total: p.size}).Reserve(); p.size < need {
		return p, fmt.Errorf("%s is too small: the volumes and the trash have %s, and need more than %s on btrfs", printable.Size(p.size), printable.Size(p.used), printable.Size(need))
	}
	return p, nil
}

func (p *Plan) inspectStorage(ctx context.Context) error {
	m := p.machine
	if isMountPoint(m.Storage) {
		return hint.New(m.Storage+" is the mount point of another disk", "run kelp-killall.sh, mount that disk elsewhere (also in "+m.Fstab+"), replace the directory with a link to it, and try again")
	}
	if err := m.checkFstab(); err != nil {
		return err
	}
	if !exists(m.Storage) {
		return nil
	}
	users, err := volumedir.UsersOf(m.Storage)
	if err != nil {
		return fmt.Errorf("find users of %s: %w", m.Storage, err)
	}
	if err := m.checkOthers(users); err != nil {
		return err
	}
	p.pods = len(users.Pods)
	dir, err := filepath.EvalSymlinks(m.Storage)
	if err != nil {
		return err
	}
	p.used, err = node.SizeOf(ctx, dir)
	return err
}

func (m Machine) checkOthers(users volumedir.Users) error {
	if len(users.Others) == 0 {
		return nil
	}
	return hint.New(m.Storage+" is in use: "+users.Others[0], "stop what uses that mount, or unmount it, and try again")
}
