package scenario

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Files is a directory with what takes long to make, for all processes of a run. Builds during the
// run do not change its files.
type Files string

// once returns the path of a file or directory, which the first caller of all processes creates.
func (f Files) once(name string, create func(path string) error) (string, error) {
	path := filepath.Join(string(f), name)
	if _, err := os.Stat(path); err == nil {
		return path, nil // the directory can be read-only
	}
	lock, err := os.Create(path + ".lock")
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	draft := path + ".draft"
	if err := os.RemoveAll(draft); err != nil {
		return "", err
	}
	if err := create(draft); err != nil {
		return "", fmt.Errorf("create %s: %w", name, err)
	}
	return path, os.Rename(draft, path)
}

// Binary returns a copy of the binary under test.
func (f Files) Binary(ctx context.Context) (string, error) {
	return f.once("kelp", func(path string) error {
		binary, err := hosts.Binary()
		if err != nil {
			return err
		}
		return inCheckout(ctx, nil, "cp", binary, path)
	})
}

// NextBinary returns a copy of the binary under test that reports NextVersion. It replaces the text of
// the version, which is all that another link would change.
func (f Files) NextBinary(ctx context.Context) (string, error) {
	return f.once("kelp-next", func(path string) error {
		binary, err := f.Binary(ctx)
		if err != nil {
			return err
		}
		now, next, err := versionsOf(ctx, binary)
		if err != nil {
			return err
		}
		program, err := os.ReadFile(binary)
		if err != nil {
			return err
		}
		return os.WriteFile(path, bytes.ReplaceAll(program, []byte(now), []byte(next)), 0o755)
	})
}

// versionsOf returns the version of a binary, and another one of the same length.
func versionsOf(ctx context.Context, binary string) (now, next string, err error) {
	out, err := exec.CommandContext(ctx, binary, "--version").Output()
	if err != nil {
		return "", "", fmt.Errorf("read the version of %s: %w", binary, err)
	}
	line, _, _ := strings.Cut(string(out), "\n")
	now = strings.TrimPrefix(line, "kelp ")
	if !strings.Contains(now, "+kelp") {
		return "", "", fmt.Errorf("%s has the version %q, want one with +kelp", binary, now)
	}
	return now, strings.Replace(now, "+kelp", "+next", 1), nil
}

// WebArchive returns the archive of WebImage.
func (f Files) WebArchive(ctx context.Context) (string, error) {
	return f.once("web.tar", func(path string) error {
		image, err := hosts.WebImage(ctx)
		if err != nil {
			return err
		}
		return hosts.WriteArchive(path, WebImage, image)
	})
}

// inCheckout runs a command at the top of the checkout, with more variables.
func inCheckout(ctx context.Context, variables []string, args ...string) error {
	command := exec.CommandContext(ctx, args[0], args[1:]...)
	command.Dir = "../.."
	command.Env = append(os.Environ(), variables...)
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return nil
}
