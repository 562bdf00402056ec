package inputdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/kelp-project/kelp/pkg/health"
)

// maxNamed limits the problems of one directory.
const maxNamed = 10

// ReplacedMark is in the name that kelp gives to a file with the name of a packaged manifest.
const ReplacedMark = ".replaced-"

// setAside matches the names of files that nobody expects kelp to read: hidden and temporary ones,
// copies, notes and checksums.
var setAside = regexp.MustCompile(`(?i)^[.#]|~$|^(readme|license|lost\+found)|` +
	`\.(skip|disabled|off|bak|backup|old|orig|save|new|tmp|part|partial|example|sample|md|sha256|sha256sum|sig|asc|prov|dpkg-\w+|ucf-\w+|rpm\w+)$`)

// Unread returns a health.Problem for each entry of a directory that kelp skips, although it does not
// look set aside. The directory need not exist.
func (k Kind) Unread(dir string) error {
	if dir == "" {
		return nil
	}
	if err := BrokenLink(dir); err != nil {
		return err
	}
	problems := k.unreadIn(dir)
	if len(problems) > maxNamed {
		more := fmt.Sprintf("kelp skips %d more files in it", len(problems)-maxNamed)
		problems = append(problems[:maxNamed], health.Ignored("a part of "+dir, more, ""))
	}
	return errors.Join(problems...)
}

func (k Kind) unreadIn(dir string) []error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return []error{health.Ignored(dir, err.Error(), "")}
	}
	var problems []error
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if k.failsToSkip(path) {
			const remedy = "delete it, and add .disabled to the name of the other file"
			problems = append(problems, health.Ignored(path, "only manifests can be skipped in this way", remedy))
		}
		if setAside.MatchString(e.Name()) {
			continue
		}
		if e.IsDir() && k.recursive {
			problems = append(problems, k.unreadIn(path)...)
			continue
		}
		if err := k.check(path); err != nil {
			problems = append(problems, err)
		}
	}
	return problems
}

// failsToSkip reports whether a path is the .skip file of a file that kelp reads all the same.
func (k Kind) failsToSkip(path string) bool {
	other, isSkip := strings.CutSuffix(path, ".skip")
	if !isSkip || k.skips || !k.Reads(other) {
		return false
	}
	_, err := os.Stat(other)
	return err == nil
}

// check returns a problem if kelp skips a file. The reader reports one that it fails to read.
func (k Kind) check(path string) error {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return BrokenLink(path)
	case info.IsDir() && k.recursive:
		return health.Ignored(path, "kelp does not follow links to directories", "link each file, or mount the directory there")
	case info.IsDir():
		return health.Ignored(path, "kelp does not read subdirectories", "move its files one level up")
	case k.Reads(path):
		return nil
	case strings.Contains(filepath.Base(path), ReplacedMark):
		return health.Ignored(path, "it had the name of a packaged manifest, so kelp has renamed it",
			"give it a name of its own, or store its changes as a patch in the ConfigMap kube-system/packaged-components, and delete it")
	}
	return health.Ignored(path, "its name does not end in "+strings.Join(k.endings, " or "), "rename it; if kelp should not read it, add .bak to its name")
}

// BrokenLink returns a problem if the path is a link that leads nowhere, and else nil.
func BrokenLink(path string) error {
	target, err := os.Readlink(path)
	if err != nil {
		return nil
	}
	_, err = os.Stat(path)
	if err == nil {
		return nil
	}
	return health.Ignored(path, fmt.Sprintf("it is a link to %s: %v", target, errors.Unwrap(err)), "correct or remove the link")
}

// UnreadFile returns a problem if an optional YAML file is a broken link, or has the ending .yml by
// mistake.
func UnreadFile(path string) error {
	stem, isYAML := strings.CutSuffix(path, ".yaml")
	other, err := os.Stat(stem + ".yml")
	if !isYAML || err != nil {
		return BrokenLink(path)
	}
	own, err := os.Stat(path)
	if err == nil && os.SameFile(own, other) {
		return nil
	}
	return health.Ignored(stem+".yml", "kelp reads only "+path, "move its content there")
}
