package volumedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// ErrInUse reports a directory that is mounted.
var ErrInUse = errors.New("is in use")

// CheckUnused returns ErrInUse if a container uses a volume, or could start with it. It returns
// another error if it cannot tell.
func (s Storage) CheckUnused(name string) error {
	return checkUnmounted("/proc", filepath.Join(s.dir, name))
}

// checkUnmounted returns ErrInUse if any mount namespace has a mount of dir or of a part of it. The
// kernel knows this of all containers, whatever the API says about their pods. A mount of a parent,
// such as the host's root in a monitoring pod, does not count.
func checkUnmounted(proc, dir string) error { return checkUsers(proc, dir, false) }

// checkUsers is checkUnmounted. If dir may be the mount point of its own disk, that mount does not count.
func checkUsers(proc, dir string, mayBeDisk bool) error {
	resolved, err := filepath.EvalSymlinks(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("find users of %s: %w", dir, err)
	}
	user, err := findUser(proc, resolved, mayBeDisk)
	if err != nil {
		return fmt.Errorf("find users of %s: %w", dir, err)
	}
	if user != "" {
		return fmt.Errorf("directory %s %w: %s", dir, ErrInUse, user)
	}
	return nil
}

// checkNothingMountedIn returns an error if another file system is mounted in a directory. It would
// follow the directory to the trash, where it could never be deleted.
func checkNothingMountedIn(dir string) error {
	parent, err := filepath.EvalSymlinks(filepath.Dir(dir))
	if err != nil {
		return err
	}
	inner, err := mountinfo.GetMounts(mountinfo.PrefixFilter(filepath.Join(parent, filepath.Base(dir))))
	if err != nil {
		return fmt.Errorf("find mounts in %s: %w", dir, err)
	}
	if len(inner) > 0 {
		return fmt.Errorf("directory %s is busy: unmount %s", dir, inner[0].Mountpoint)
	}
	return nil
}

// findUser describes one mount of a directory, or returns "".
func findUser(proc, dir string, mayBeDisk bool) (string, error) {
	own, err := readMounts(filepath.Join(proc, "self"))
	if err != nil {
		return "", err
	}
	data, err := sourceOf(own, dir)
	if err != nil {
		return "", err
	}
	var home source
	if mayBeDisk {
		home = placeOf(own, dir)
	}
	here := data.mountedAt(own, home)
	var user string
	err = eachNamespace(proc, func(process string, mounts []*mountinfo.Info) bool {
		// A service with its own namespace, such as systemd-logind, has copies of the host's mounts.
		if point := data.mountedAt(mounts, home); point != "" && point != here {
			command, _ := os.ReadFile(filepath.Join(process, "comm")) // the ID is enough without it
			user = fmt.Sprintf("process %s (%s) has it at %s", filepath.Base(process), strings.TrimSpace(string(command)), point)
		}
		return user == ""
	})
	if user == "" && here != "" {
		user = "it is mounted at " + here
	}
	return user, err
}

// eachNamespace calls a function with one process of each mount namespace but that of kelp, until it
// returns false.
func eachNamespace(proc string, each func(process string, mounts []*mountinfo.Info) bool) error {
	processes, err := os.ReadDir(proc)
	if err != nil {
		return err
	}
	seen := map[string]bool{namespaceOf(filepath.Join(proc, "self")): true}
	for _, p := range processes {
		if _, err := strconv.Atoi(p.Name()); err != nil {
			continue
		}
		process := filepath.Join(proc, p.Name())
		namespace := namespaceOf(process)
		if seen[namespace] {
			continue
		}
		mounts, err := readMounts(process)
		if hasExited(err) {
			continue
		}
		if err != nil {
			return err
		}
		seen[namespace] = true
		if !each(process, mounts) {
			break
		}
	}
	return nil
}

// namespaceOf returns a name that processes share if they have the same mounts.
func namespaceOf(process string) string {
	name, err := os.Readlink(filepath.Join(process, "ns", "mnt"))
	if err != nil {
		return process
	}
	return name
}

func readMounts(process string) ([]*mountinfo.Info, error) {
	file, err := os.Open(filepath.Join(process, "mountinfo"))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return mountinfo.GetMountsFromReader(file, nil)
}

// hasExited reports whether an error of readMounts means that the process is gone or a zombie.
func hasExited(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) || errors.Is(err, unix.EINVAL)
}

// source is a directory as all mount namespaces name it: by its file system, and its path there.
type source struct {
	major, minor int
	path         string
}

func sourceOf(mounts []*mountinfo.Info, dir string) (source, error) {
	var holder *mountinfo.Info
	for _, m := range mounts {
		// A later mount hides an earlier one at the same place.
		hides := holder == nil || len(m.Mountpoint) >= len(holder.Mountpoint)
		if hides && contains(m.Mountpoint, dir) {
			holder = m
		}
	}
	if holder == nil {
		return source{}, errors.New("no mount contains it")
	}
	return source{holder.Major, holder.Minor, filepath.Join(holder.Root, strings.TrimPrefix(dir, holder.Mountpoint))}, nil
}

// placeOf returns the directory that a mount at a path covers.
func placeOf(mounts []*mountinfo.Info, path string) source {
	s, _ := sourceOf(mounts, filepath.Dir(path)) // without a device, it equals no other
	s.path = filepath.Join(s.path, filepath.Base(path))
	return s
}

// mountedAt returns where the directory or a part of it is mounted, except at home, or "".
func (s source) mountedAt(mounts []*mountinfo.Info, home source) string {
	for _, m := range mounts {
		if s.isMountOf(m) && placeOf(mounts, m.Mountpoint) != home {
			return m.Mountpoint
		}
	}
	return ""
}

// contains reports whether path is dir or below it.
func contains(dir, path string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}
