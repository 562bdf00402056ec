package nodes

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// reported returns what a machine says about itself.
func reported(m observe.Machine) (list []issue.Issue) {
	for _, component := range m.Report.Pending {
		f := issue.NewWarning(issue.SubjectNodes, m.Name+" has components that are not ready", printable.Redact(component))
		f.Reporter = m.Name
		list = append(list, f)
	}
	for _, p := range m.Report.Problems {
		f := issue.FromProblem(p)
		f.Subject = issue.SubjectNodes
		f.Cause = printable.Redact(f.Cause)
		f.Reporter = m.Name
		if p.Code == issue.CheckFailed {
			f.Level = issue.Unknown
		}
		list = append(list, f)
	}
	return list
}

// CheckMachines returns the findings behind the verdicts about machines that no other check of the doctor
// has. It shows none of the advice of other machines, which root would paste on a server.
func CheckMachines(e observe.Evidence) []issue.Issue {
	var found issue.Groups
	if e.Machines.Err != "" {
		found.Add("", issue.NewUnknown(issue.SubjectNodes, "not all machines were asked for their problems: "+e.Machines.Err))
	}
	all := machinesOf(e)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, f := range all[name].findings(e) {
			key := fmt.Sprint(f.Level, f.Code, f.Object)
			if f.Reporter == "" { // the object is the machine
				key = string(f.Level) + " without report"
			}
			f.Name = name
			found.Add(key, f.About(name).Follows(issue.DatastoreDown))
		}
	}
	return found.Findings()
}

func (m *machine) findings(e observe.Evidence) (list []issue.Issue) {
	doctor := suggest.On(m.Name, "kelp doctor")
	hasKnownFault := m.nodeFails(e) || m.etcdProblem != ""
	switch {
	case m.Name == e.Config.Node.Name: // the doctor checks its host, components and certificates itself
		for _, f := range reported(m.Machine) {
			isChecked := f.Code == "" || f.Component != "" || f.Code == issue.CertificateExpiring || f.Code == issue.MachineProblem
			if !isChecked {
				list = append(list, Describe(f, "", m.Name))
			}
		}
		return list
	case m.Err != "" && hasKnownFault:
		return nil
	case m.Unreachable:
		return []issue.Issue{issue.NewProblem(issue.SubjectNodes, "server "+m.Name+" does not respond", m.Err, doctor)}
	}
	for _, f := range reported(m.Machine) {
		isExplained := f.Code == "" && slices.ContainsFunc(m.Report.Problems, func(p health.Problem) bool { return p.Severity == health.Error })
		if isExplained || OfListedVolume(e, f.Code, f.Object) {
			continue
		}
		f.Cause, _, _ = strings.Cut(f.Cause, "\n")
		if f.Text == "" {
			f = Describe(f, m.Name, m.Name)
		}
		f.Next = []string{doctor}
		list = append(list, f.Follows(issue.NodeDown(m.Name)))
	}
	return append(list, m.silence()...)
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
