package dns01

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// HookTimeout limits a call of the hook, which may wait for a slow provider.
	HookTimeout = 10 * time.Minute
	// maxOutput is how many bytes of its errors are kept.
	maxOutput = 64 << 10
)

// inherited are the variables that the hook gets from kelp. Others can contain kelp's token.
var inherited = []string{"PATH", "HOME", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy"}

// hook runs a program with the arguments of lego's provider exec, which Traefik uses.
type hook struct {
	program string
	secrets map[string]string
}

func newHook(program string, auth credentials) (Provider, error) {
	if program == "" {
		return nil, errors.New("gateway.acme.dns.hook is not set on the leader: set it on each server")
	}
	if _, err := exec.LookPath(program); err != nil {
		return nil, fmt.Errorf("gateway.acme.dns.hook must be an executable file on each server: %w", err)
	}
	return hook{program, auth.values}, nil
}

// Add implements Provider.
func (h hook) Add(ctx context.Context, r Record) error { return h.run(ctx, "present", r) }

// Remove implements Provider.
func (h hook) Remove(ctx context.Context, r Record) error { return h.run(ctx, "cleanup", r) }

func (h hook) run(ctx context.Context, action string, r Record) error {
	ctx, cancel := context.WithTimeout(ctx, HookTimeout)
	defer cancel()
	var problems head
	cmd := child.Command(ctx, h.program, action, r.Name, r.Value)
	cmd.Env, cmd.Stderr, cmd.SysProcAttr = h.environment(), &problems, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // with the commands of a script
	if err := child.RunExpendable(cmd); err != nil {
		return fmt.Errorf("run %s %s: %w: %s", h.program, action, cmp.Or(ctx.Err(), err), cmp.Or(h.redact(string(problems)), "no message"))
	}
	return nil
}

// environment gives the keys of the Secret a prefix, so that it cannot set variables such as BASH_ENV.
func (h hook) environment() []string {
	env := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return !slices.Contains(inherited, name)
	})
	for key, value := range h.secrets {
		env = append(env, "DNS_"+strings.NewReplacer("-", "_", ".", "_").Replace(strings.ToUpper(key))+"="+value)
	}
	return env
}

// redact prepares output for logs and events.
func (h hook) redact(output string) string {
	longestFirst := func(a, b string) int { return len(b) - len(a) }
	for _, value := range slices.SortedFunc(maps.Values(h.secrets), longestFirst) {
		if value != "" {
			output = strings.ReplaceAll(output, value, "***")
		}
	}
	return printable.Shorten(printable.Line(output), 400)
}

// head keeps the first maxOutput bytes of a stream.
type head []byte

// Write implements io.Writer.
func (h *head) Write(p []byte) (int, error) {
	*h = append(*h, p[:min(len(p), maxOutput-len(*h))]...)
	return len(p), nil
}
