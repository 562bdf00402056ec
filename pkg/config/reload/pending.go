package reload

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// pending describes a configuration that is not confirmed yet.
type pending struct {
	// Until is the end of the confirmation period.
	Until time.Time `json:"until"`
	// Before is false if there was no configuration file before.
	Before bool `json:"before"`
}

// configFile is a configuration file with the files for its confirmation.
type configFile struct{ path string }

func (f configFile) pendingPath() string  { return f.path + ".trial" }
func (f configFile) previousPath() string { return f.path + ".previous" }
func (f configFile) revertedPath() string { return f.path + ".reverted" }

// pending returns the unconfirmed configuration, if there is one.
func (f configFile) pending() (p pending, found bool, err error) {
	found, err = atomicfile.ReadJSON(f.pendingPath(), &p)
	return p, found, err
}

// timer returns a channel that receives at the end of the confirmation period, but not before
// notBefore. It is nil if there is none.
func (f configFile) timer(now, notBefore time.Time) <-chan time.Time {
	p, found, err := f.pending()
	if err != nil || !found {
		return nil
	}
	return time.After(max(p.Until.Sub(now), notBefore.Sub(now)))
}

// mode returns the permissions for a text: those of the file or of a new one, and none for others if the
// text contains a secret.
func (f configFile) mode(text []byte) fs.FileMode {
	info, err := os.Stat(f.path)
	if err != nil {
		return 0o600
	}
	if config.SettingsContainSecret(text) {
		return info.Mode().Perm() &^ others
	}
	return info.Mode().Perm()
}

// replace writes the file and keeps the previous one. If until is set, the change must be
// confirmed. The end of the confirmation period is written first, so that a crash cannot make the
// change permanent.
func (f configFile) replace(data []byte, until time.Time) error {
	before, err := os.ReadFile(f.path)
	missing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !missing {
		return fmt.Errorf("read previous configuration: %w", err)
	}
	if err := atomicfile.MkdirAll(filepath.Dir(f.path), 0o755); err != nil {
		return fmt.Errorf("create configuration directory: %w", err)
	}
	if !missing {
		if err := atomicfile.Write(f.previousPath(), before, f.mode(before)); err != nil {
			return err
		}
	}
	if !until.IsZero() {
		if err := atomicfile.WriteJSON(f.pendingPath(), pending{Until: until, Before: !missing}); err != nil {
			return err
		}
	}
	return atomicfile.Write(f.path, data, f.mode(data))
}

// revert restores the previous file and keeps the unconfirmed one. It can be repeated after a
// crash, because it removes the end of the confirmation period last.
func (f configFile) revert(p pending) error {
	unconfirmed, err := os.ReadFile(f.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read unconfirmed configuration: %w", err)
	}
	var before []byte
	if p.Before {
		if before, err = os.ReadFile(f.previousPath()); err != nil {
			return fmt.Errorf("read previous configuration: %w", err)
		}
	}
	if unconfirmed != nil && string(unconfirmed) != string(before) {
		if err := atomicfile.Write(f.revertedPath(), unconfirmed, f.mode(unconfirmed)); err != nil {
			return err
		}
	}
	if p.Before {
		err = atomicfile.Write(f.path, before, f.mode(before))
	} else {
		err = remove(f.path)
	}
	if err != nil {
		return err
	}
	return f.confirm()
}

// confirm makes the change permanent.
func (f configFile) confirm() error { return remove(f.pendingPath()) }

func remove(path string) error {
	if err := atomicfile.Remove(path); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

// RevertExpired restores the previous configuration file if the confirmation period is over. It
// must be called before the file is read at the start. It returns the path of the unconfirmed
// configuration, or "" if there was nothing to revert.
func RevertExpired(file string, now time.Time) (reverted string, err error) {
	f := configFile{file}
	p, found, err := f.pending()
	if err != nil || !found || now.Before(p.Until) {
		return "", err
	}
	return f.revertedPath(), f.revert(p)
}

// ReplaceFile writes the configuration file while kelp is stopped, and keeps the previous one.
func ReplaceFile(file string, data []byte) error {
	f := configFile{file}
	if err := f.checkConfirmed(); err != nil {
		return err
	}
	return f.replace(data, time.Time{})
}

// checkConfirmed returns an error if there is an unconfirmed configuration.
func (f configFile) checkConfirmed() error {
	p, found, err := f.pending()
	if err == nil && found {
		err = fmt.Errorf("the last change is not confirmed: run kelp config confirm, or wait until it reverts at %s", p.Until.Format(time.TimeOnly))
	}
	return err
}
