package evidence

import (
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// noticePercent is the part of a disk above kelp's reserve in which it counts as filling.
const noticePercent = 4

// podLogDir is often on a small file system of its own. If that is full, logs of pods are lost.
const podLogDir = "/var/log/pods"

// DataDirs returns the directories in which kelp and its pods write.
func DataDirs(cfg config.Config) []string {
	p := cfg.Paths()
	return []string{p.DataDir, p.Etcd, p.SQLite, p.LocalStorage, p.ContainerdRoot, p.KubeletRoot, cfg.SnapshotDir(), podLogDir}
}

// SurveyDisks reports each filling disk once, before kelp refuses to write or the kubelet evicts pods.
func SurveyDisks(dirs ...string) (found []health.Problem) {
	for i, dir := range dirs {
		space, err := disk.Measure(dir)
		onSameDisk := func(other string) bool { return atomicfile.Exists(other) && disk.Same(dir, other) }
		if err != nil || slices.ContainsFunc(dirs[:i], onSameDisk) {
			continue
		}
		if short, _ := disk.Short(dir, space.Total/100*noticePercent); short { // fails for a directory that this role lacks
			cause := fmt.Sprintf("%s of %s are free", printable.Size(space.Free), printable.Size(space.Total))
			next := "free some space: df --output=pcent,ipcent,target " + printable.ShellWord(dir)
			found = append(found, finding.AsProblems(verdict.DiskLow, dir, finding.NewWarning(finding.SubjectKelp, "the disk is running out of space or inodes", cause, next))...)
		}
	}
	return found
}
