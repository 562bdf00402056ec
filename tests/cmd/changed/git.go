package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// mainBranches are the candidates for the default base. The upstream of the current branch comes late,
// because after a push it has the changes, too.
var mainBranches = []string{"upstream/main", "origin/main", "main", "@{upstream}"}

// checkout is the top directory of a git repository.
type checkout string

// base is the commit with which the files are compared.
type base struct {
	commit string
	origin string // says why it is this commit
}

// change is a file that differs from the base. A renamed file is two changes.
type change struct {
	path string
	// before and after are the texts of a page or of a file of the scenarios. A missing file is empty.
	before, after string
}

func (c checkout) path(name string) string { return filepath.Join(string(c), name) }

func (c checkout) git(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Dir = string(c)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], withOutput(err, stderr.String()))
	}
	return string(out), nil
}

func withOutput(err error, output string) error {
	if output == "" {
		return err
	}
	return fmt.Errorf("%w: %s", err, strings.TrimSpace(output))
}

// list runs a command of git that prints file names.
func (c checkout) list(command string, args ...string) ([]string, error) {
	out, err := c.git(append([]string{command, "-z"}, args...)...)
	return strings.FieldsFunc(out, func(r rune) bool { return r == 0 }), err
}

// base returns the named commit, or without a name the merge base with the main branch.
func (c checkout) base(name string) (base, error) {
	prefix, err := c.git("rev-parse", "--show-prefix")
	if err == nil && prefix != "\n" {
		err = errors.New("this directory is not the top of a repository")
	}
	if err != nil {
		return base{}, fmt.Errorf("find the changed files: %w\nhint: without git and a clone, run make test", err)
	}
	if name != "" {
		commit, err := c.git("rev-parse", "--verify", "--quiet", "--end-of-options", name+"^{commit}")
		if err != nil || strings.HasPrefix(commit, "^") {
			return base{}, fmt.Errorf("BASE=%q is not a commit of this repository: name one, such as BASE=HEAD~1", name)
		}
		return base{commit: strings.TrimSpace(commit), origin: "BASE=" + name}, nil
	}
	for _, branch := range mainBranches {
		commit, err := c.git("merge-base", "HEAD", branch)
		if err != nil {
			continue // the branch is missing, or a shallow clone lacks the common commit
		}
		return base{commit: strings.TrimSpace(commit), origin: "the merge base with " + branch + "; BASE=commit selects another"}, nil
	}
	return base{}, fmt.Errorf("found no merge base with any of %s: set BASE=commit", strings.Join(mainBranches, ", "))
}

// changes compares the working tree with a commit. It includes untracked files, unless git ignores them.
func (c checkout) changes(commit string) ([]change, error) {
	tracked, err := c.list("diff", "--name-only", "--no-renames", commit, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := c.list("ls-files", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	inBase, err := c.list("ls-tree", "-r", "--name-only", commit)
	if err != nil {
		return nil, err
	}
	names := slices.Concat(tracked, untracked)
	slices.Sort(names)
	var changes []change
	for _, name := range slices.Compact(names) {
		one, err := c.change(name, commit, slices.Contains(inBase, name))
		if err != nil {
			return nil, err
		}
		changes = append(changes, one)
	}
	return changes, nil
}

func (c checkout) change(name, commit string, inBase bool) (change, error) {
	if !isPage(name) && !isScenarioSource(name) {
		return change{path: name}, nil
	}
	after, err := c.read(name)
	if err != nil || !inBase {
		return change{path: name, after: after}, err
	}
	before, err := c.git("cat-file", "blob", commit+":"+name)
	return change{path: name, before: before, after: after}, err
}

// read returns the text of a file in the working tree, or "" if it was deleted.
func (c checkout) read(name string) (string, error) {
	text, err := os.ReadFile(c.path(name))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.EISDIR) {
		return "", nil
	}
	return string(text), err
}
