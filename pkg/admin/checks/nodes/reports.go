package nodes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// reported returns what a machine says about itself. A server also speaks about backups and the disks of all machines.
func (m *machine) reported(e observe.Evidence, all map[string]*machine) (list []issue.Issue) {
	for _, component := range m.Report.Pending {
		f := issue.NewWarning(issue.SubjectNodes, m.Name+" has components that are not ready", printable.Redact(component))
		f.Reporter = m.Name
		list = append(list, m.forDoctor(e, ofMachine(f, m.Name).Makes(issue.Degraded, withProblems)))
	}
	for _, p := range m.Report.Problems {
		f := issue.FromProblem(p)
		f.Subject = issue.SubjectNodes
		f.Cause = cmp.Or(printable.Redact(f.Cause), string(p.Code))
		f.Reporter = m.Name
		f = f.Raise(p.Code, f.Severity(), f.Cause, p.Remedy)
		f = ofMachine(f, m.Name).Makes(issue.Degraded, withProblems)
		owner, _, _ := strings.Cut(p.Object, ":") // a disk is NODE:DIRECTORY
		switch {
		case p.Code == issue.CheckFailed:
			f.Level = issue.Unknown
			f.State = issue.Unchecked
			f.Alert = health.Warning
		case m.Server && p.Code == health.DiskFilling && all[owner] != nil:
			f = ofMachine(f, owner)
		case m.Server:
			f = backups.Adopt(f)
		}
		list = append(list, m.forDoctor(e, f))
	}
	return list
}

// forDoctor gives a report its text, unless another check describes the same. It shows none of the advice of other
// machines, which root would paste on a server.
func (m *machine) forDoctor(e observe.Evidence, f issue.Issue) issue.Issue {
	if m.Name == e.Config.Node.Name { // the doctor checks its host, components and certificates itself
		if f.Code == "" || f.Component != "" || f.Code == issue.CertificateExpiring || f.Code == issue.MachineProblem {
			return f.Unprinted()
		}
		return Describe(f, "", m.Name)
	}
	isExplained := f.Code == "" && slices.ContainsFunc(m.Report.Problems, func(p health.Problem) bool { return p.Severity == health.Error })
	if isExplained || OfListedVolume(e, f.Code, f.Object) {
		return f.Unprinted()
	}
	f.Cause, _, _ = strings.Cut(f.Cause, "\n")
	if f.Text == "" {
		f = Describe(f, m.Name, m.Name)
	}
	f.Next = []string{suggest.On(m.Name, "kelp doctor")}
	return f.Follows(issue.NodeDown(m.Name))
}

// OfListedVolume reports whether the doctor finds a problem of a claim in the list of volumes, too.
func OfListedVolume(e observe.Evidence, code health.Code, claim string) bool {
	if code == health.VolumeRecreated {
		return e.Kept.WarnsOfFormerData(claim)
	}
	return slices.ContainsFunc(e.Volumes.List, func(s volumelist.Status) bool {
		isHidden := code == health.VolumeHidden && s.Hidden != nil
		hasBadBackup := s.Unprotected != "" || s.FreezeFailed()
		lacksBackup := code == health.VolumeBackupFailed && hasBadBackup
		hasProblem := isHidden || lacksBackup
		return s.Claim == claim && hasProblem
	})
}
