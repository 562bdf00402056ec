package restic

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/confined"
)

// Repository is a repository, and how restic reaches it.
type Repository struct {
	Program  Program
	URL      string // as for restic --repo
	Password string
	CAFile   string // the CAs of a REST server, or ""
	Identity []byte // client certificate and key as PEM, or nil
	CacheDir string // "" for no cache
	// Urgent runs restic at kelp's own priority and without a soft limit of memory, because
	// an application waits for it.
	Urgent bool
	// ReadAll makes a backup read all files, also those whose size and times have not changed.
	ReadAll bool
	// Progress is called about once a second, if the command reports any. It may be nil.
	Progress func(done, total int64)
}

// command is one run of restic.
type command struct {
	args []string
	dir  string // the working directory
	// confined is a directory in which restic must not follow links, or "".
	confined string
	readOnly bool // whether restic only reads there
	// each is called with the messages on the standard output. It may be nil.
	each func(message)
}

// errIncomplete reports a backup for which restic could not read all files.
var errIncomplete = errors.New("some files could not be read")

// exitIncomplete is restic's exit status for errIncomplete.
const exitIncomplete = 3

// deviceFeature keeps restic from storing the device number of each file. That number differs between
// snapshots of btrfs, so their backups would share no directories.
//
// Upstream (restic 0.18): the feature is alpha, and restic refuses to start with one that it does not know.
// Remove it when it is the default. TestBackupOfNewSubvolumeSnapshotAddsNothing shows its effect.
const deviceFeature = "device-id-for-hardlinks"

func (r Repository) run(ctx context.Context, c command) (*output, error) {
	out := &output{progress: r.Progress, each: c.each}
	if c.args[0] == "restore" {
		out.target = c.confined
	}
	program, release, err := r.Program(ctx)
	if err != nil {
		return out, err
	}
	defer release()
	cmd := child.Command(ctx, program[0], program[1:]...)
	cmd.Dir, cmd.WaitDelay = c.dir, 5*time.Second
	cmd.Stdout, cmd.Stderr = &lines{each: out.result}, &lines{each: out.complaint}
	// Without kelp's environment, which has its proxy and may have settings for the user's restic.
	cmd.Env = []string{"RESTIC_REPOSITORY=" + r.URL, "RESTIC_PROGRESS_FPS=1", "TMPDIR=" + disk.TempDir(os.TempDir(), "/tmp")}
	cmd.Env = append(cmd.Env, "GODEBUG=netdns=go", "RESTIC_FEATURES="+deviceFeature) // it resolves names as kelp does
	limits := ownLimits(r.Urgent)
	cmd.Env = append(cmd.Env, limits.env...)
	cmd.Args = append(cmd.Args, limits.flags...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	for flag, secret := range map[string][]byte{"--password-file": []byte(r.Password), "--tls-client-cert": r.Identity} {
		if secret == nil {
			continue
		}
		f, err := inMemory(secret)
		if err != nil {
			return out, err
		}
		defer f.Close()
		cmd.Args = append(cmd.Args, flag+"=/proc/self/fd/"+strconv.Itoa(3+len(cmd.ExtraFiles)))
		cmd.ExtraFiles = append(cmd.ExtraFiles, f)
	}
	if r.CAFile != "" {
		cmd.Args = append(cmd.Args, "--cacert="+r.CAFile)
	}
	if r.CacheDir == "" {
		cmd.Args = append(cmd.Args, "--no-cache")
	} else {
		cmd.Args = append(cmd.Args, "--cache-dir="+r.CacheDir, "--cleanup-cache")
	}
	cmd.Args = append(cmd.Args, c.args...)
	err = confined.OnOwnThread(func() error {
		if !r.Urgent {
			lowerPriority()
		}
		if err := confined.Restrict(c.confined, c.readOnly); err != nil {
			return err
		}
		return child.RunExpendable(cmd)
	})
	var exit *exec.ExitError
	switch {
	case err == nil:
		return out, nil
	case ctx.Err() != nil:
		return out, context.Cause(ctx)
	case errors.As(err, &exit) && exit.ExitCode() == exitIncomplete && c.args[0] == "backup":
		return out, errIncomplete
	case len(out.complaints) > 0:
		return out, fmt.Errorf("restic %s: %w: %s", c.args[0], err, strings.Join(out.complaints, "; "))
	}
	return out, fmt.Errorf("restic %s: %w", c.args[0], err)
}

// inMemory returns a file with the content that is on no disk.
func inMemory(content []byte) (*os.File, error) {
	fd, err := unix.MemfdCreate("secret", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create file in memory: %w", err)
	}
	f := os.NewFile(uintptr(fd), "secret")
	if _, err := f.Write(content); err != nil {
		return nil, errors.Join(fmt.Errorf("write file in memory: %w", err), f.Close())
	}
	return f, nil
}
