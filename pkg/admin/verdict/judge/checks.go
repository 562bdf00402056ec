package judge

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/admission"
	"github.com/kelp-project/kelp/pkg/admin/verdict/backups"
	"github.com/kelp-project/kelp/pkg/admin/verdict/control"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/network"
	"github.com/kelp-project/kelp/pkg/admin/verdict/nodes"
	"github.com/kelp-project/kelp/pkg/admin/verdict/process"
	"github.com/kelp-project/kelp/pkg/admin/verdict/storage"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// check returns the findings about one subject.
type check func(evidence.Evidence) []finding.Finding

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
func Check(e evidence.Evidence) []finding.Finding {
	list := run(e, machineChecks)
	if !e.API.Available() {
		return list
	}
	return slices.Concat(list, run(e, clusterChecks), CheckApplications(e), run(e, snapshotChecks))
}

func run(e evidence.Evidence, checks []check) (list []finding.Finding) {
	for _, check := range checks {
		list = append(list, check(e)...)
	}
	return list
}

// alerting returns a check whose problems get an alert, because no other verdict covers its subject. Other
// checks give single findings that code.
func alerting(c check) check {
	return func(e evidence.Evidence) []finding.Finding {
		list := c(e)
		for i, f := range list {
			if f.Level == finding.Problem {
				list[i] = f.WithCode(verdict.ClusterProblem)
			}
		}
		return list
	}
}

func checkHost(e evidence.Evidence) []finding.Finding {
	list := slices.Clone(e.Host)
	if evidence.RestartsItself(e) { // the ports are its own
		list = slices.DeleteFunc(list, func(f finding.Finding) bool { return strings.HasPrefix(f.Subject, "port") })
	}
	return list
}

func checkProcess(e evidence.Evidence) []finding.Finding {
	if e.IsOfServerProcess() { // its report has the problems of its components
		return nil
	}
	return process.Check(e)
}

// judgeChecks returns a verdict for each subject with problems that the other verdicts do not cover. Problems
// without the code ClusterProblem have a verdict of their machine or their backups, with an alert. They get
// a verdict here only if that has missed them, so that nothing says that all is well.
func judgeChecks(e evidence.Evidence, others verdict.List) (list verdict.List) {
	if !e.API.Available() {
		return nil
	}
	var uncovered, rest []finding.Finding
	for _, f := range Nest(e, run(e, slices.Concat(machineChecks, clusterChecks, snapshotChecks))) {
		switch {
		case f.Level != finding.Problem:
		case f.Code == verdict.ClusterProblem:
			uncovered = append(uncovered, f)
		default:
			rest = append(rest, f)
		}
	}
	if len(uncovered) == 0 && others.Concerns() == "" {
		return bySubject(rest, "")
	}
	list = bySubject(uncovered, verdict.ClusterProblem)
	for i := range list {
		if list[i].Name == finding.SubjectDNS && coreDNSFails(others) {
			list[i].Silenced = true
			list[i].Redundant = true
		}
	}
	return list
}

// bySubject returns a verdict for the problems of each subject. Its finding is a warning, so that it does not
// stop the heartbeat.
func bySubject(problems []finding.Finding, code health.Code) (list verdict.List) {
	var subjects []string
	found := map[string][]finding.Finding{}
	for _, f := range problems {
		if found[f.Subject] == nil {
			subjects = append(subjects, f.Subject)
		}
		found[f.Subject] = append(found[f.Subject], f)
	}
	for _, subject := range subjects {
		f := finding.Merge(code, subject, found[subject]...)[0]
		f.Level = finding.Warning
		f.Cause = printable.Redact(f.Cause)
		f.Next = []string{"kelp doctor"}
		list = append(list, verdict.Verdict{
			Category: verdict.Cluster,
			Kind:     verdict.KindCheck,
			Name:     subject,
			State:    verdict.Degraded,
			Summary:  verdict.Count(len(found[subject]), "problem") + " with " + subject,
			Findings: []finding.Finding{f},
		})
	}
	return list
}

func coreDNSFails(list verdict.List) bool {
	return slices.ContainsFunc(list, func(v verdict.Verdict) bool {
		isCoreDNS := v.Category == verdict.Workload && v.Namespace == metav1.NamespaceSystem && v.Name == "coredns"
		return isCoreDNS && v.State == verdict.Failing
	})
}
