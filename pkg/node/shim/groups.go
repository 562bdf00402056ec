package shim

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	bootapi "github.com/containerd/containerd/api/runtime/bootstrap/v1"
	upstream "github.com/containerd/containerd/v2/pkg/shim"
)

// groups are those of a node, as a new pod sees them.
type groups struct {
	dir  string
	kind string // begins the names of those that suit the pod
	size int
	// address returns where upstream lets the shim of a group listen.
	address func(name string) (string, error)
}

func groupsFor(ctx context.Context, params *bootapi.BootstrapParams, size int) (groups, error) {
	program, err := os.Executable() // each version has a directory of its own
	if err != nil {
		return groups{}, fmt.Errorf("find program of the shim: %w", err)
	}
	limits, err := os.ReadFile("/proc/self/limits")
	if err != nil {
		return groups{}, err
	}
	address := func(name string) (string, error) {
		return upstream.CreateSocketAddress(ctx, params.GetSocketDir(), params.GetContainerdGrpcAddress(), name, false)
	}
	dir := filepath.Join(params.GetSocketDir(), "groups")
	return groups{dir: dir, kind: kindOf(params, program, string(limits)), size: size, address: address}, nil
}

// kindOf returns a hash of what the pods of a shim must have in common: its version, the runtime with
// its options, and the resource limits, which containers inherit.
func kindOf(params *bootapi.BootstrapParams, program, limits string) string {
	text := fmt.Appendf(nil, "%q %q %q", program, limits, params.GetNamespace())
	for _, e := range params.GetExtensions() {
		text = fmt.Appendf(text, " %q", e.GetValue().GetValue())
	}
	return fmt.Sprintf("%.8x-", sha256.Sum256(text))
}

// lock waits until no other pod is being placed. Running shims do not take the lock.
func (s groups) lock() (unlock func(), err error) {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, err
	}
	dir, err := os.Open(s.dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); err != nil {
		dir.Close()
		return nil, fmt.Errorf("lock %s: %w", s.dir, err)
	}
	return func() { dir.Close() }, nil
}

func (s groups) list() []group {
	entries, _ := os.ReadDir(s.dir) // it is missing before the first pod
	var list []group
	for _, e := range entries {
		if e.IsDir() {
			list = append(list, group(filepath.Join(s.dir, e.Name())))
		}
	}
	return list
}

// withRoom returns the groups that the pod can join. The fullest is first, so that small ones can end.
func (s groups) withRoom() []group {
	list := slices.DeleteFunc(s.list(), func(g group) bool {
		return !strings.HasPrefix(g.name(), s.kind) || g.size() >= s.size
	})
	slices.SortStableFunc(list, func(a, b group) int { return b.size() - a.size() })
	return list
}

// hanging returns the groups with room whose shims do not respond. Call it without the lock.
func (s groups) hanging(ctx context.Context) []group {
	return slices.DeleteFunc(s.withRoom(), func(g group) bool { return !g.hangs(ctx) })
}

// place adds a pod to a group, or founds one. The caller must hold the lock until that has a socket.
func (s groups) place(bundle string, avoid []group) (g group, founded bool, err error) {
	for _, g := range s.list() {
		if g.dead() {
			g.removeFiles()
		}
	}
	for _, g := range s.withRoom() {
		if slices.Contains(avoid, g) {
			continue
		}
		if err := g.join(bundle); err == nil {
			return g, false, nil
		}
	}
	g = group(filepath.Join(s.dir, s.kind+filepath.Base(bundle)))
	address, err := s.address(g.name())
	if err != nil {
		return "", false, err
	}
	return g, true, g.found(strings.TrimPrefix(address, "unix://"), bundle)
}
