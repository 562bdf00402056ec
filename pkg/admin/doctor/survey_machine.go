package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/latest"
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
	// diskHang is longer than a starved process needs for that survey.
	diskHang = time.Minute
	// podLogDir is often on a small file system of its own. If that is full, logs of pods are lost.
	podLogDir = "/var/log/pods"
)

// MachineSurvey returns a function that checks the disks, certificates and last upgrade of this
// machine, in the running process.
func MachineSurvey(current func() config.Config, snapshot func() supervisor.Snapshot, certificates func() []pki.Status) func() []health.Problem {
	p := current().Paths()
	s := &slowSurvey{load: observeLoad, check: func() []health.Problem {
		status := &localapi.Status{Snapshot: snapshot(), Upgrade: bootguard.Store{Dir: p.Upgrade}.State()}
		found := surveyProcess(Evidence{Now: time.Now(), Status: status, Certificates: certificates()})
		return append(found, surveyDisks(dataDirs(current())...)...)
	}}
	return s.problems
}

// slowSurvey runs a check that can hang on a disk, and keeps only one thread for it.
type slowSurvey struct {
	check   func() []health.Problem
	load    func() Load
	running singleflight.Group
	began   latest.Value[time.Time]
	last    latest.Value[[]health.Problem]
}

// problems returns the result of the check. If that is late, the last one still holds.
func (s *slowSurvey) problems() []health.Problem {
	done := s.running.DoChan("", func() (any, error) {
		s.began.Set(time.Now())
		s.last.Set(s.check())
		s.began.Set(time.Time{})
		return nil, nil
	})
	var late []health.Problem
	select {
	case <-done:
	case <-time.After(diskTimeout):
		late = []health.Problem{s.lateness()}
	}
	last, _, _ := s.last.Peek()
	return slices.Concat(last, late)
}

// lateness blames a disk only if the check has hung for long, and nothing else explains that.
func (s *slowSurvey) lateness() health.Problem {
	began, _, _ := s.began.Peek()
	shortages := s.load().shortages()
	hangs := !began.IsZero() && time.Since(began) > diskHang
	if hangs && len(shortages) == 0 {
		return health.Problem{Code: health.DiskFailing, Object: subjectKelp, Severity: health.Error, Cause: errDisk.Error(), Remedy: "dmesg --level=err,warn | tail"}
	}
	cause := strings.Join(append([]string{"the disks and certificates could not be checked in time"}, shortages...), "; ")
	return health.Problem{Code: CheckFailed, Object: subjectMachine, Severity: health.Warning, Cause: cause, Remedy: "kelp doctor"}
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
