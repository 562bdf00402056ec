package installation

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// The packaged rule that keeps needrestart from restarting kelp, and its place.
const (
	needrestartName = "needrestart.conf"
	needrestartRule = "/etc/needrestart/conf.d/kelp.conf"
)

// addNeedrestartRule creates the rule if it is missing. The rule suits each version, so it is not recorded as
// a replacement, and stays after a rollback.
func (i Installation) addNeedrestartRule() error {
	if !i.lacksNeedrestartRule() {
		return nil
	}
	rule, err := fs.ReadFile(i.files, needrestartName)
	if err != nil {
		return fmt.Errorf("read packaged file: %w", err)
	}
	return atomicfile.Write(filepath.Join(i.root, needrestartRule), rule, 0o644)
}

// lacksNeedrestartRule reports whether kelp must add the rule: needrestart was installed after kelp, or
// install.sh has installed a version without the rule. It requires the uninstall script of this program,
// because nothing else would remove the file.
func (i Installation) lacksNeedrestartRule() bool {
	bin := filepath.Dir(i.program)
	uninstall, _ := readRegular(filepath.Join(i.root, bin, "kelp-uninstall.sh"))
	isFromInstallScript := strings.Contains(uninstall, "\nbin="+bin+"\n")
	return isFromInstallScript && canCreate(filepath.Join(i.root, needrestartRule))
}

// canCreate reports whether a path is unused, and its directory exists.
func canCreate(path string) bool {
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	_, err := os.Stat(filepath.Dir(path))
	return err == nil
}
