package machine

import (
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// machines are the ELF machine types by GOARCH.
var machines = map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}

// versionTimeout is the limit for kelp --version.
const versionTimeout = 30 * time.Second

// Version is the version of a program and of its Kubernetes.
type Version struct {
	Kelp       string
	Kubernetes string
}

// checkArchitecture returns an error unless the file is an executable for this machine.
func checkArchitecture(path, what string) error {
	f, err := elf.Open(path)
	var format *elf.FormatError
	switch {
	case errors.As(err, &format), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%s is not a Linux executable", what)
	case err != nil:
		return fmt.Errorf("read program: %w", err)
	}
	defer f.Close()
	if want := machines[runtime.GOARCH]; f.Machine != want {
		return fmt.Errorf("%s is built for %s, but this machine is %s", what, strings.TrimPrefix(f.Machine.String(), "EM_"), runtime.GOARCH)
	}
	return nil
}

// versionOf runs a program with --version. What is its name for errors.
func versionOf(ctx context.Context, path, what string) (Version, error) {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	var out []byte
	err := poll.Retry(ctx, "", poll.Backoff{Min: poll.Interval}, func(ctx context.Context) (err error) {
		out, err = child.Command(ctx, path, "--version").Output()
		// A child that was forked while the file was written has it open until its own exec.
		if errors.Is(err, syscall.ETXTBSY) {
			return err
		}
		return poll.Permanent(err)
	})
	if err != nil {
		return Version{}, fmt.Errorf("get version of %s: %w", what, err)
	}
	v, ok := parseVersion(string(out))
	if !ok {
		return Version{}, fmt.Errorf("%s is not kelp", what)
	}
	return v, nil
}

// parseVersion parses the output of kelp --version.
func parseVersion(text string) (v Version, ok bool) {
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch name {
		case "kelp":
			v.Kelp = value
		case "kubernetes":
			v.Kubernetes = value
		}
	}
	return v, v.Kelp != "" && v.Kubernetes != ""
}
