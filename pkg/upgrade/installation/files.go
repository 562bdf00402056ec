package installation

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

const (
	defaultBin = "/usr/local/bin"
	// restartSteps are the lines that install.sh adds for systemd 254 and later.
	restartSteps  = "RestartSteps=5\nRestartMaxDelaySec=1min\n"
	reloadTimeout = 30 * time.Second
)

var restartDelay = regexp.MustCompile(`(?m)^RestartSec=.*\n`)

// place is where install.sh puts a packaged file.
type place struct{ name, path string }

func places(bin string) []place {
	return []place{
		{"kelp.service", "/etc/systemd/system/kelp.service"}, {"kelp-agent.service", "/etc/systemd/system/kelp-agent.service"},
		{"kelp.openrc", "/etc/init.d/kelp"}, {"kelp.openrc", "/etc/init.d/kelp-agent"},
		{"kelp-killall.sh", bin + "/kelp-killall.sh"}, {"kelp-uninstall.sh", bin + "/kelp-uninstall.sh"},
		{needrestartName, needrestartRule},
	}
}

// adaptation is what stage_packaging of install.sh has changed in a file.
type adaptation struct {
	bin   string
	steps bool
}

// lines returns pairs of a packaged text and its installed form.
func (a adaptation) lines() []string {
	if a.bin == defaultBin {
		return nil
	}
	return []string{
		"\nbin=" + defaultBin + "\n", "\nbin=" + a.bin + "\n",
		"\nExecStart=kelp ", "\nExecStart=" + a.bin + "/kelp ",
		"\ncommand=$(command -v kelp)\n", "\ncommand=" + a.bin + "/kelp\n",
	}
}

func (a adaptation) apply(text string) string {
	if a.steps {
		text = restartDelay.ReplaceAllString(text, "${0}"+restartSteps)
	}
	return strings.NewReplacer(a.lines()...).Replace(text)
}

func (a adaptation) undo(text string) string {
	reversed := a.lines()
	slices.Reverse(reversed)
	return strings.NewReplacer(append(reversed, restartSteps, "")...).Replace(text)
}

// replacement is the change of an installed file.
type replacement struct {
	Path string `json:"path"`
	// Version is the one that has run with Before.
	Version string `json:"version,omitempty"`
	Before  string `json:"before"`
	After   string `json:"after"`
}

// sumOf has the name, because an agent's unit under the name of the server's is the work of a user.
func sumOf(name, text string) string {
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%s %x", name, sum[:16])
}

// outdatedFiles returns the installed files that are exactly those of another version. It adds the files of
// this version to the known ones.
func (i Installation) outdatedFiles(r *record) (due []replacement, _ error) {
	if IsPackaged(i.program) {
		return nil, nil
	}
	bin := filepath.Dir(i.program)
	for _, p := range places(bin) {
		own, err := fs.ReadFile(i.files, p.name)
		if errors.Is(err, fs.ErrNotExist) { // another version can have other files
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read packaged file: %w", err)
		}
		if sum := sumOf(p.name, string(own)); !slices.Contains(r.Known, sum) {
			r.Known = append(r.Known, sum)
		}
		path := filepath.Join(i.root, p.path)
		installed, _ := readRegular(path)
		a := adaptation{bin: bin, steps: strings.Contains(installed, restartSteps)}
		packaged := a.undo(installed)
		isKnown := slices.Contains(r.Known, sumOf(p.name, packaged))
		isOfThisProgram := a.apply(packaged) == installed
		if isKnown && isOfThisProgram && packaged != string(own) {
			due = append(due, replacement{Path: path, Before: installed, After: a.apply(string(own))})
		}
	}
	r.Known = r.Known[max(len(r.Known)-maxKnown, 0):]
	return due, nil
}

// readRegular returns no text for a link, which install.sh has not made, or for a file that it cannot read.
func readRegular(path string) (string, fs.FileMode) {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() {
		return "", 0
	}
	text, _ := os.ReadFile(path)
	return string(text), info.Mode().Perm()
}

// remember keeps the last replacement of each file.
func (r *record) remember(due []replacement, previous string) {
	for _, d := range due {
		d.Version = previous
		r.Replaced = slices.DeleteFunc(r.Replaced, func(old replacement) bool { return old.Path == d.Path })
		r.Replaced = append(r.Replaced, d)
	}
}

// RestoreFiles puts back the files with which a version has run here, unless the user has changed them since.
func (i Installation) RestoreFiles(ctx context.Context, version string) error {
	var due []replacement
	for _, done := range i.read().Replaced {
		if done.Version == version {
			due = append(due, replacement{Path: done.Path, Before: done.After, After: done.Before})
		}
	}
	return i.replace(ctx, due)
}

func (i Installation) replace(ctx context.Context, due []replacement) error {
	var results []error
	for _, d := range due {
		if text, mode := readRegular(d.Path); text == d.Before {
			results = append(results, atomicfile.Write(d.Path, []byte(d.After), mode))
		}
	}
	if len(results) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reloadTimeout)
	defer cancel()
	return errors.Join(append(results, i.reload(ctx))...)
}
