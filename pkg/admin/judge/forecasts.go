package judge

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
)

// moveForecasts gives the leader's warnings about disks to the machines that have those disks. An agent is
// trusted only about itself.
func moveForecasts(e observe.Evidence, machines issue.Verdicts) {
	servers := observe.Machines{List: e.AllMachines().Servers()}
	for i := range machines {
		from := &machines[i]
		from.Findings = slices.DeleteFunc(from.Findings, func(f issue.Issue) bool {
			if _, ofServer := servers.Named(f.Reporter); f.Code != health.DiskFilling || !ofServer {
				return false
			}
			to := slices.IndexFunc(machines, func(v issue.Verdict) bool { return strings.HasPrefix(f.Object, v.Name+":") })
			if to < 0 || to == i {
				return false
			}
			machines[to].Findings = append(machines[to].Findings, f)
			if machines[to].State != issue.Failing {
				machines[to].State = issue.Degraded
			}
			return true
		})
		if from.State == issue.Degraded {
			from.State = issue.StateOf(from.Findings)
		}
	}
}
