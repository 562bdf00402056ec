package shim

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/node/shim/shimclient"
)

// responseTimeout is the time after which a new pod prefers another shim.
const responseTimeout = 3 * time.Second

// group is the directory with a link to the bundle of each pod of a shim.
type group string

func (g group) name() string { return filepath.Base(string(g)) }

// socketLink returns the path of the link to the socket of the shim.
func (g group) socketLink() string { return string(g) + ".socket" }

// socket returns the path of the shim's socket, or "" if the group has ended.
func (g group) socket() string {
	path, _ := os.Readlink(g.socketLink())
	return path
}

// found creates the group with its first pod.
func (g group) found(socket, bundle string) error {
	if err := os.Mkdir(string(g), 0o700); err != nil {
		return err
	}
	if err := os.Symlink(socket, g.socketLink()); err != nil {
		return err
	}
	return g.join(bundle)
}

// join adds a pod. It fails if the group has ended.
func (g group) join(bundle string) error {
	return os.Symlink(bundle, filepath.Join(string(g), filepath.Base(bundle)))
}

// leave removes a pod, and reports whether the ID is that of a member.
func (g group) leave(id string) bool { return os.Remove(filepath.Join(string(g), id)) == nil }

// members returns the paths of the links whose bundles exist, and of the others.
func (g group) members() (present, gone []string) {
	entries, _ := os.ReadDir(string(g)) // a group that has ended has none
	for _, e := range entries {
		link := filepath.Join(string(g), e.Name())
		if _, err := os.Stat(link); errors.Is(err, fs.ErrNotExist) {
			gone = append(gone, link)
		} else {
			present = append(present, link)
		}
	}
	return present, gone
}

func (g group) size() int {
	present, _ := g.members()
	return len(present)
}

// endIfEmpty ends the group unless it has a pod, and reports whether it has ended.
func (g group) endIfEmpty() bool {
	_, gone := g.members()
	for _, link := range gone {
		g.leave(filepath.Base(link))
	}
	err := syscall.Rmdir(string(g))
	return err == nil || errors.Is(err, fs.ErrNotExist)
}

// removeFiles removes all that remains of a shim that has ended. They are on a tmpfs, so a failure
// does not matter.
func (g group) removeFiles() {
	_ = os.Remove(g.socket())
	_ = os.Remove(g.socketLink())
	_ = os.RemoveAll(string(g))
}

// dead reports whether no process has the socket.
func (g group) dead() bool {
	socket := g.socket()
	if socket == "" {
		return true
	}
	conn, err := net.Dial("unix", socket)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist)
}

// hangs reports whether the shim exists and does not respond.
func (g group) hangs(ctx context.Context) bool {
	return shimclient.Hangs(ctx, g.socket(), responseTimeout)
}
