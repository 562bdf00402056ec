package judge

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/admission"
	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/checks/control"
	"github.com/kelp-project/kelp/pkg/admin/checks/network"
	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/checks/process"
	"github.com/kelp-project/kelp/pkg/admin/checks/storage"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// check returns the findings about one subject.
type check func(observe.Evidence) []issue.Issue

// These are all checks that can find a problem, besides CheckApplications.
var (
	// machineChecks also work without the API.
	machineChecks = []check{
		checkHost, checkProcess, nodes.CheckDisks, nodes.CheckCertificates,
		control.CheckDatastore, control.CheckAPI, nodes.CheckMachines,
		network.CheckPaths, network.CheckFloating,
	}
	clusterChecks = []check{
		alerting(admission.Check), alerting(control.CheckControllers), nodes.Check,
		alerting(network.Check), alerting(network.CheckDNS),
		storage.Check, alerting(storage.CheckImages), alerting(storage.CheckLonghorn),
		backups.CheckVolumeBackups, backups.CheckStandbys,
	}
	snapshotChecks = []check{backups.CheckSnapshots}
)

// Check returns the findings of all checks that can find a problem. All has a verdict that needs attention
// whenever one of them is a problem.
func Check(e observe.Evidence) []issue.Issue {
	list := run(e, machineChecks)
	if !e.API.Available() {
		return list
	}
	return slices.Concat(list, run(e, clusterChecks), CheckApplications(e), run(e, snapshotChecks))
}

func run(e observe.Evidence, checks []check) (list []issue.Issue) {
	for _, check := range checks {
		list = append(list, check(e)...)
	}
	return list
}

// alerting returns a check whose problems get an alert, because no other verdict covers its subject. Other
// checks give single findings that code.
func alerting(c check) check {
	return func(e observe.Evidence) []issue.Issue {
		list := c(e)
		for i, f := range list {
			if f.Level == issue.Problem {
				list[i] = f.WithCode(issue.ClusterProblem)
			}
		}
		return list
	}
}

func checkHost(e observe.Evidence) []issue.Issue {
	list := slices.Clone(e.Host)
	if observe.RestartsItself(e) { // the ports are its own
		list = slices.DeleteFunc(list, func(f issue.Issue) bool { return strings.HasPrefix(f.Subject, "port") })
	}
	return list
}

func checkProcess(e observe.Evidence) []issue.Issue {
	if e.IsOfServerProcess() { // its report has the problems of its components
		return nil
	}
	return process.Check(e)
}

// judgeChecks returns a verdict for each subject with problems that the other verdicts do not cover. Problems
// without the code ClusterProblem have a verdict of their machine or their backups, with an alert. They get
// a verdict here only if that has missed them, so that nothing says that all is well.
func judgeChecks(e observe.Evidence, others issue.Verdicts) (list issue.Verdicts) {
	if !e.API.Available() {
		return nil
	}
	var uncovered, rest []issue.Issue
	for _, f := range Nest(e, run(e, slices.Concat(machineChecks, clusterChecks, snapshotChecks))) {
		switch {
		case f.Level != issue.Problem:
		case f.Code == issue.ClusterProblem:
			uncovered = append(uncovered, f)
		default:
			rest = append(rest, f)
		}
	}
	if len(uncovered) == 0 && others.Concerns() == "" {
		return bySubject(rest, "")
	}
	list = bySubject(uncovered, issue.ClusterProblem)
	for i := range list {
		if list[i].Name == issue.SubjectDNS && coreDNSFails(others) {
			list[i].Silenced = true
			list[i].Redundant = true
		}
	}
	return list
}

// bySubject returns a verdict for the problems of each subject. Its finding is a warning, so that it does not
// stop the heartbeat.
func bySubject(problems []issue.Issue, code health.Code) (list issue.Verdicts) {
	var subjects []string
	found := map[string][]issue.Issue{}
	for _, f := range problems {
		if found[f.Subject] == nil {
			subjects = append(subjects, f.Subject)
		}
		found[f.Subject] = append(found[f.Subject], f)
	}
	for _, subject := range subjects {
		f := issue.Merge(code, subject, found[subject]...)[0]
		f.Level = issue.Warning
		f.Cause = printable.Redact(f.Cause)
		f.Next = []string{"kelp doctor"}
		list = append(list, issue.Verdict{
			Category: issue.Cluster,
			Kind:     issue.KindCheck,
			Name:     subject,
			State:    issue.Degraded,
			Summary:  issue.Count(len(found[subject]), "problem") + " with " + subject,
			Findings: []issue.Issue{f},
		})
	}
	return list
}

func coreDNSFails(list issue.Verdicts) bool {
	return slices.ContainsFunc(list, func(v issue.Verdict) bool {
		isCoreDNS := v.Category == issue.Workload && v.Namespace == metav1.NamespaceSystem && v.Name == "coredns"
		return isCoreDNS && v.State == issue.Failing
	})
}
