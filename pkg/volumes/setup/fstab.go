package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// bootOptions let a machine boot without the disk, and make kelp wait for it with any data directory.
const bootOptions = "nofail,x-systemd.before=kelp.service,x-systemd.before=kelp-agent.service"

var fstabEscapes = strings.NewReplacer(`\`, `\134`, " ", `\040`, "\t", `\011`, "\n", `\012`)

// options returns those of the mount. A file keeps its space, because btrfs fails if the disk beneath is full.
func (p Plan) options() string {
	if p.Disk != "" {
		return "noatime"
	}
	return "loop,noatime,nodiscard,X-fstrim.notrim"
}

func (p Plan) fstabLine() string {
	source := fstabEscapes.Replace(p.Target())
	if p.Disk != "" {
		source = "UUID=" + p.UUID // the name of a disk can change with each boot
	}
	return fmt.Sprintf("%s %s btrfs %s,%s 0 0\n", source, fstabEscapes.Replace(p.machine.Storage), p.options(), bootOptions)
}

// readFstab returns the path of the file behind any link, and its text. It need not exist.
func (m Machine) readFstab() (path, text string, _ error) {
	path, err := filepath.EvalSymlinks(m.Fstab)
	if errors.Is(err, fs.ErrNotExist) {
		return m.Fstab, "", nil
	}
	if err != nil {
		return "", "", err
	}
	content, err := os.ReadFile(path)
	return path, string(content), err
}

// checkFstab returns an error unless the storage directory can get its line.
func (m Machine) checkFstab() error {
	path, text, err := m.readFstab()
	if err != nil {
		return err
	}
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		isEntry := len(fields) > 1 && !strings.HasPrefix(fields[0], "#")
		if isEntry && filepath.Clean(fields[1]) == fstabEscapes.Replace(m.Storage) {
			return hint.New(m.Fstab+" has a disk for "+m.Storage+", which is not mounted", "mount it; if that disk is gone for good, remove its line")
		}
	}
	if err := unix.Access(filepath.Dir(path), unix.W_OK); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// setLine adds a line to the fstab once, or removes it. The others stay as they are.
func (m Machine) setLine(line string, wanted bool) error {
	path, text, err := m.readFstab()
	if err != nil || strings.Contains("\n"+text, "\n"+line) == wanted {
		return err
	}
	switch {
	case !wanted:
		text = strings.Replace("\n"+text, "\n"+line, "\n", 1)[1:]
	case text == "" || strings.HasSuffix(text, "\n"):
		text += line
	default:
		text += "\n" + line
	}
	mode := fs.FileMode(0o644)
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm() // it can have passwords
	}
	return atomicfile.Write(path, []byte(text), mode)
}
