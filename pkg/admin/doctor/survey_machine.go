package doctor

import (
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

const (
	// noticePercent is the part of a disk above kelp's reserve in which it counts as filling.
	noticePercent = 4
	// rollbackAge is how long a failed upgrade of a machine is reported. Its record stays for ever.
	rollbackAge = 24 * time.Hour
	// diskTimeout limits the survey of a machine.
	diskTimeout = 2 * time.Second
	// podLogDir is often on a small file system of its own. If that is full, logs of pods are lost.
	podLogDir = "/var/log/pods"
)

// MachineSurvey returns a function that checks the disks, certificates and last upgrade of this
// machine, in the running process.
func MachineSurvey(cfg config.Config, snapshot func() supervisor.Snapshot, certificates func() []pki.Status) func() []health.Problem {
	p := cfg.Paths()
	survey := func() (any, error) {
		status := &localapi.Status{Snapshot: snapshot(), Upgrade: bootguard.Store{Dir: p.Upgrade}.State()}
		found := surveyProcess(Evidence{Now: time.Now(), Status: status, Certificates: certificates()})
		return append(found, surveyDisks(dataDirs(cfg)...)...), nil
	}
	var running singleflight.Group // a disk that hangs keeps only one thread
	return func() []health.Problem {
		select {
		case result := <-running.DoChan("", survey):
			return result.Val.([]health.Problem)
		case <-time.After(diskTimeout):
			return asProblems(health.DiskFailing, subjectKelp, problem(subjectKelp, errDisk.Error(), "", "dmesg --level=err,warn | tail"))
		}
	}
}

func surveyProcess(e Evidence) (found []health.Problem) {
	for _, c := range e.Certificates {
		one := e
		one.Certificates = []pki.Status{c}
		found = append(found, asProblems(CertificateExpiring, c.Name, checkCertificates(one)...)...)
	}
	upgrade := e.Status.Upgrade
	last := upgrade.Last
	// An Upgrade of the cluster reports the failures on its nodes itself.
	rolledBack := last != nil && !last.Succeeded && last.RequestedBy == "" && e.Now.Sub(last.Ended) < rollbackAge
	stuck := upgrade.Pending != nil && upgrade.Pending.Irreversible != ""
	if rolledBack || stuck {
		found = append(found, asProblems(UpgradeFailed, subjectKelp, warning(subjectKelp, "the upgrade "+upgrade.Line(e.Now), "", "kelp status"))...)
	}
	return found
}

func dataDirs(cfg config.Config) []string {
	p := cfg.Paths()
	return []string{p.DataDir, p.Etcd, p.SQLite, p.LocalStorage, p.ContainerdRoot, p.KubeletRoot, cfg.SnapshotDir(), podLogDir}
}

func checkDisks(e Evidence) (list []Finding) {
	for _, p := range e.Disks {
		list = append(list, warning(subjectKelp, p.Object+": "+p.Cause, "", p.Remedy).of(p).follows(diskUnusable))
	}
	return list
}

// surveyDisks reports each filling disk once, before kelp refuses to write or the kubelet evicts pods.
func surveyDisks(dirs ...string) (found []health.Problem) {
	for i, dir := range dirs {
		space, err := disk.Measure(dir)
		onSameDisk := func(other string) bool { return atomicfile.Exists(other) && disk.Same(dir, other) }
		if err != nil || slices.ContainsFunc(dirs[:i], onSameDisk) {
			continue
		}
		if short, _ := disk.Short(dir, space.Total/100*noticePercent); short { // fails for a directory that this role lacks
			cause := fmt.Sprintf("%s of %s are free", printable.Size(space.Free), printable.Size(space.Total))
			next := "free some space: " + command("df", "--output=pcent,ipcent,target", dir)
			found = append(found, asProblems(DiskLow, dir, warning(subjectKelp, "the disk is running out of space or inodes", cause, next))...)
		}
	}
	return found
}
