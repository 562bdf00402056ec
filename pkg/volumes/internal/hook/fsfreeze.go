package hook

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// A local volume is a directory, so fsfreeze in a hook would freeze the whole disk of the node. That
// stops restic and the datastore, and no timeout can end it.

var (
	// diskFreezers are the programs that freeze and thaw a file system.
	diskFreezers = []string{"fsfreeze", "xfs_freeze"}
	// launchers run the program that follows their options.
	launchers = []string{"sh", "ash", "bash", "dash", "busybox", "env", "exec", "sudo"}
	// needless are commands that a hook can do without if kelp freezes the pod.
	needless = []string{"set", "sync", "true"}
)

// freezesDisk reports whether a hook, which may be nil, mentions a program that freezes or thaws disks.
func (h *Hook) freezesDisk() bool {
	if h == nil {
		return false
	}
	line := strings.Join(h.Command, " ")
	return slices.ContainsFunc(diskFreezers, func(name string) bool { return strings.Contains(line, name) })
}

// onlyFreezesDisk reports whether a hook freezes or thaws disks, and does nothing else of importance.
func (h *Hook) onlyFreezesDisk() bool {
	if !h.freezesDisk() {
		return false
	}
	freezes := false
	for _, program := range programsIn(strings.Join(h.Command, " ")) {
		switch {
		case slices.Contains(diskFreezers, program):
			freezes = true
		case !slices.Contains(needless, program):
			return false
		}
	}
	return freezes
}

// programsIn returns the names of the programs that a line for the shell runs. It ignores quotes, so it
// may return more than that.
func programsIn(line string) (programs []string) {
	endsCommand := func(r rune) bool { return strings.ContainsRune(";&|()`\n", r) }
	for command := range strings.FieldsFuncSeq(line, endsCommand) {
		for word := range strings.FieldsSeq(command) {
			word = strings.Trim(word, `"'`)
			name := path.Base(word)
			if word != "" && !strings.HasPrefix(word, "-") && !slices.Contains(launchers, name) {
				programs = append(programs, name)
				break
			}
		}
	}
	return programs
}

// dropDiskFreeze removes the hooks that only freeze or thaw a disk, and reports whether there were any.
// The caller must freeze the pod in their place.
func (p *Plan) dropDiskFreeze() (dropped bool) {
	if p.Pre.onlyFreezesDisk() {
		p.Pre, dropped = nil, true
	}
	// If another pre hook is left, that is probably a script with the freeze that this one ends.
	if p.Pre == nil && p.Post.onlyFreezesDisk() {
		p.Post, dropped = nil, true
	}
	return dropped
}

// checkDiskFreeze returns an error if the hooks of a pod would freeze a disk.
func (p Plan) checkDiskFreeze() error {
	if p.Pre.freezesDisk() || p.Post.freezesDisk() {
		return fmt.Errorf(`pod %s: its hooks use fsfreeze, which would stop the whole disk of the node: remove that command, and set the annotation %s: "true"`,
			p.Name, FreezeAnnotation)
	}
	return nil
}
