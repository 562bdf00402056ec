package links

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

const (
	// conflist is the file that package network writes.
	conflist = "10-kelp.conflist"
	// ownPlugin is one name of the program that contains all packaged plugins.
	ownPlugin = "kelp-ptp"
	// pluginCopy is the copy of that program in CNIBin. The links to it are kelp's.
	pluginCopy = ".kelp-plugins"
)

// Release removes kelp's network from CNIConf if the user brings a CNI plugin. Call it before containerd
// starts to watch that directory.
func (l *Links) Release() error {
	switch {
	case l.network:
		return nil
	case !l.configurationIsLinked():
		return remove(l.at(CNIConf, conflist))
	}
	// The link stays: the user's plugin may have installed its files through it.
	if err := atomicfile.MkdirAll(l.paths.CNIConf, 0o755); err != nil {
		return err
	}
	return remove(filepath.Join(l.paths.CNIConf, conflist))
}

func (l *Links) configurationIsLinked() bool {
	target, _ := os.Readlink(l.at(CNIConf))
	return target == l.paths.CNIConf
}

// linkConfiguration makes CNIConf a link. It replaces an empty directory, unless the host is shared with
// another runtime: containerd exits when the directory is removed.
func (l *Links) linkConfiguration(shared bool) error {
	usual := l.at(CNIConf)
	if l.configurationIsLinked() || sameFile(usual, l.paths.CNIConf) {
		return checkFirstNetwork(usual)
	}
	stale := l.at(CNIConf, conflist) // the copy for a runtime of the host
	if target, _ := os.Readlink(usual); strings.HasSuffix(target, strings.TrimPrefix(l.paths.CNIConf, l.paths.DataDir)) {
		stale = usual // the link to an earlier data directory
	}
	if err := remove(stale); err != nil {
		return err
	}
	if !shared {
		_ = syscall.Rmdir(usual) // fails for all but an empty directory
	}
	if exists(usual) {
		return inUse(usual, l.paths.CNIConf)
	}
	if err := os.MkdirAll(filepath.Dir(usual), 0o755); err != nil {
		return err
	}
	return os.Symlink(l.paths.CNIConf, usual)
}

// copyConfiguration gives kelp's network to a runtime of the host. It copies each version once, because
// chained plugins add themselves to the copy.
func (l *Links) copyConfiguration() error {
	text, err := os.ReadFile(filepath.Join(l.paths.CNIConf, conflist))
	if err != nil {
		return fmt.Errorf("wait for the pod network: %w", err)
	}
	if to := l.at(CNIConf, conflist); !bytes.Equal(text, l.copied) || !exists(to) {
		if err := os.MkdirAll(l.at(CNIConf), 0o755); err != nil {
			return err
		}
		if _, err := atomicfile.WriteIfChanged(to, text, 0o600); err != nil {
			return err
		}
		l.copied = text
	}
	return checkFirstNetwork(l.at(CNIConf))
}

var errOtherNetwork = errors.New("move that file away and delete the pods of this node, or set network.backend to none")

// checkFirstNetwork returns an error unless the file that runtimes use has kelp's network, or is that
// of Multus, which delegates.
func checkFirstNetwork(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !slices.Contains([]string{".conf", ".conflist", ".json"}, filepath.Ext(e.Name())) {
			continue
		}
		path := filepath.Join(dir, e.Name())
		text, err := os.ReadFile(path)
		if err != nil || bytes.Contains(text, []byte("kelp")) || bytes.Contains(text, []byte("multus")) {
			return err
		}
		return fmt.Errorf("the container runtime uses %s instead of kelp's network: %w", path, errOtherNetwork)
	}
	return err
}

// linkPlugins adds the packaged plugins that CNIBin lacks.
func (l *Links) linkPlugins() error {
	if sameFile(l.at(CNIBin), l.paths.CNIBin) {
		return nil
	}
	program := filepath.Join(l.paths.CNIBin, ownPlugin)
	if err := copyProgram(program, l.at(CNIBin, pluginCopy)); err != nil {
		return err
	}
	entries, err := os.ReadDir(l.paths.CNIBin)
	for _, e := range entries {
		link := l.at(CNIBin, e.Name())
		if exists(link) || !sameFile(program, filepath.Join(l.paths.CNIBin, e.Name())) {
			continue
		}
		if err := os.Symlink(pluginCopy, link); err != nil {
			return err
		}
	}
	return err
}

// copyProgram copies a program, unless the copy has its size and time.
func copyProgram(from, to string) error {
	source, err := os.Stat(from)
	if err != nil {
		return err
	}
	if old, err := os.Stat(to); err == nil && old.Size() == source.Size() && old.ModTime().Unix() == source.ModTime().Unix() {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(to, content, 0o755); err != nil {
		return err
	}
	return os.Chtimes(to, source.ModTime(), source.ModTime())
}
