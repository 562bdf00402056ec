package machine

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/upgrade/installation"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
	"github.com/kelp-project/kelp/pkg/version"
)

// DefaultTimeout is how long a new version may take to become ready.
const DefaultTimeout = 5 * time.Minute

// Request describes an upgrade.
type Request struct {
	Source      string        // a file or a URL
	SHA256      string        // the checksum of the program; by default that of a file next to it
	PublicKey   string        // a file with the keys that may sign the program; by default those of this build
	Version     string        // the expected version, if any
	RequestedBy string        // the UID of the Upgrade object, if any
	Timeout     time.Duration // how long a start may take to become ready
	Unattended  bool          // its snapshot expires, and it installs no older version
	// Confirm can call the upgrade off after the rehearsal. It may be nil.
	Confirm func(context.Context) error

	takesBack bool // sites are waiting, and it must need neither the API nor space for a copy
	ranBefore bool // the source is the previous binary of this machine, which has no .sig file
}

// Upgrade replaces the kelp that is running on this machine.
type Upgrade struct {
	Running Running
	Config  config.Config // of the running kelp
	// Progress is called with a message for the user after each step.
	Progress progress.Func
	// Restart restarts a kelp that is not a systemd service.
	Restart func(context.Context) error
	// Client downloads the program, nil for a default one.
	Client *http.Client

	listNodes func(context.Context) ([]Node, error) // for tests
	prepared  bool                                  // whether to keep the candidate when Prepare returns
}

// AlreadyRunningError is returned if the requested version is running already.
type AlreadyRunningError struct{ Version string }

// Error returns the version.
func (e *AlreadyRunningError) Error() string {
	return "kelp " + e.Version + " is already running: nothing to do"
}

func (u *Upgrade) store() bootguard.Store { return bootguard.Store{Dir: u.Config.Paths().Upgrade} }

// Prepare does everything that can fail: it downloads the program, checks its version, saves a
// snapshot and runs the rehearsal. After that the next start of kelp uses the new program. If
// Prepare returns an error, nothing was changed.
func (u *Upgrade) Prepare(ctx context.Context, r Request) (bootguard.Record, error) {
	if err := u.checkReplaceable(); err != nil {
		return bootguard.Record{}, err
	}
	unlock, err := u.lock()
	if err != nil {
		return bootguard.Record{}, err
	}
	defer unlock()
	candidate := bootguard.Candidate(u.Running.Program)
	defer func() {
		if !u.prepared {
			_ = os.Remove(candidate) // the returned error is more important
		}
	}()
	to, err := u.Stage(ctx, r, candidate)
	if err != nil {
		return bootguard.Record{}, err
	}
	record := bootguard.Record{
		ID: rand.Text(), From: u.Running.Version, To: to.Kelp, Program: u.Running.Program, Candidate: candidate,
		Timeout: r.Timeout, Began: time.Now().UTC(), RequestedBy: r.RequestedBy, Etcd: datastore.EtcdVersion(),
	}
	if record.FromSHA256, err = sumOfFile(u.Running.Program); err != nil {
		return bootguard.Record{}, err
	}
	saved, err := u.rehearse(ctx, r, candidate, to.Version)
	if err == nil {
		err = checkSpaceToStart(u.Config)
	}
	if err == nil && r.Confirm != nil {
		err = r.Confirm(ctx)
	}
	if err == nil {
		record.Snapshot = saved
		err = u.store().Begin(record)
	}
	if err != nil {
		if saved != "" {
			err = errors.Join(err, store.OwnerOf(u.Config).Located().DirWith(saved).Delete(saved))
		}
		return bootguard.Record{}, err
	}
	u.prepared = true
	if err := u.bringFiles(ctx, r, record); err != nil { // its confirmed start tries again
		u.Progress.Stepf("could not install the unit and the scripts of kelp %s: %v", to.Kelp, err)
	}
	return record, nil
}

// checkReplaceable returns an error if the running program cannot be upgraded at all.
func (u *Upgrade) checkReplaceable() error {
	found, pending, err := u.store().Pending()
	switch {
	case err != nil:
		return err
	case pending:
		return fmt.Errorf("the upgrade to kelp %s from %s is not confirmed yet: wait for it, or cancel it with kelp upgrade --rollback", found.To, found.Began.Local().Format(time.TimeOnly))
	case installation.IsPackaged(u.Running.Program):
		return fmt.Errorf("%s was installed by a package: upgrade it with apt-get or dnf", u.Running.Program)
	}
	// A file that can be linked can be renamed. That excludes mount points.
	probe := u.Running.Program + ".probe"
	_ = os.Remove(probe) // of an interrupted run
	if err := os.Link(u.Running.Program, probe); err != nil {
		return fmt.Errorf("cannot replace program %s: %w", u.Running.Program, err)
	}
	if err := os.Remove(probe); err != nil {
		return fmt.Errorf("remove test file: %w", err)
	}
	return nil
}

// lock prevents concurrent upgrades of this machine. The kernel releases it when the process exits.
func (u *Upgrade) lock() (unlock func(), err error) {
	dir := u.Config.Paths().Upgrade
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create upgrade directory: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock upgrades: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, errors.New("another upgrade of this machine is in progress")
		}
		return nil, fmt.Errorf("lock upgrades: %w", err)
	}
	return func() { _ = f.Close() }, nil
}

// Program is a program that was checked.
type Program struct {
	Version
	SHA256 string
	Named  bool // the source is the program itself, not a directory with one for each architecture
}

// Stage downloads the program to path, and checks that it can replace the running one in this
// cluster.
func (u *Upgrade) Stage(ctx context.Context, r Request, path string) (p Program, err error) {
	if r.takesBack {
		return stagePrevious(r, path)
	}
	s, err := parseSource(r.Source, runtime.GOARCH)
	if err != nil {
		return p, err
	}
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	if u.Client == nil {
		u.Client = &http.Client{Transport: http.DefaultTransport.(*http.Transport).Clone(), CheckRedirect: rejectPlainRedirect}
		defer u.Client.CloseIdleConnections()
	}
	p.Named = s.named
	if p.SHA256, err = u.fetch(ctx, s, r, path); err != nil {
		return p, err
	}
	if err := checkArchitecture(path, s.String()); err != nil {
		return p, err
	}
	if p.Version, err = versionOf(ctx, path, s.String()); err != nil {
		return p, err
	}
	switch {
	case r.Version != "" && p.Kelp != r.Version:
		return p, fmt.Errorf("%s is kelp %s, want %s", s, p.Kelp, r.Version)
	case p.Kelp == u.Running.Version:
		return p, &AlreadyRunningError{p.Kelp}
	case r.Unattended && releases.Compare(p.Kelp, u.Running.Version) < 0: // a person was faster than the request
		return p, fmt.Errorf("kelp %s is older than the running %s", p.Kelp, u.Running.Version)
	}
	u.Progress.Stepf("upgrading kelp %s to %s", u.Running.Version, p.Kelp)
	others, err := u.otherNodes(ctx)
	if err != nil {
		return p, err
	}
	// This command may be another program than the running one.
	from, err := versionOf(ctx, fmt.Sprintf("/proc/%d/exe", u.Running.PID), u.Running.Program)
	if err != nil {
		from = Version{Kelp: version.Version, Kubernetes: version.KubernetesVersion}
	}
	return p, checkSkew(from, p.Version, u.Running.Role == "server", others)
}

// fetch downloads the program to path, verifies it and returns its SHA-256 checksum.
func (u *Upgrade) fetch(ctx context.Context, s source, r Request, path string) (sum string, err error) {
	want, err := expectedChecksum(ctx, u.Client, s, r)
	if err != nil {
		return "", err
	}
	body, size, err := s.open(ctx, u.Client)
	if err != nil {
		return "", err
	}
	defer body.Close()
	// The unpacked program is about as large as the running one.
	needed := max(size, sizeOf(u.Running.Program))
	if err := checkDiskSpace(u.Config, filepath.Dir(path), needed, u.Running.Role == "server"); err != nil {
		return "", err
	}
	got, err := copyTo(path, body, size)
	if err != nil {
		return "", err
	}
	if want != "" && got != want {
		return "", fmt.Errorf("checksum mismatch: %s has SHA-256 %s, want %s", s, got, want)
	}
	return got, u.checkSignature(ctx, s, r, got)
}
