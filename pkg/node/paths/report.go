package paths

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/firewall"
)

// State is the state of a path.
type State string

// The states.
const (
	Works   State = "works"
	Skipped State = "skipped" // nothing has to respond
	Waiting State = "waiting" // the other end is not ready
	Fails   State = "fails"
)

// Result is the result for one path.
type Result struct {
	To      string         `json:"to"`
	Address netip.AddrPort `json:"address,omitzero"`
	State   State          `json:"state"`
	Message string         `json:"message,omitempty"`

	peer     string
	obstacle obstacle
}

func (r Result) is(state State, message string) Result {
	r.State, r.Message = state, message
	if r.obstacle.certain {
		r.State = Fails
	}
	return r
}

// Report has the results of a node. Its zero value is that of a machine without kelp's pod network.
type Report struct {
	Results []Result `json:"results,omitempty"`
	// NotReady is whether a path keeps the node from being ready.
	NotReady bool `json:"notReady,omitempty"`
	// Problem describes the paths that fail, or is nil.
	Problem *health.Problem `json:"problem,omitempty"`
	// Confirmed is whether its cause is on this host, or it has outlasted the start or the end of a node.
	Confirmed bool `json:"confirmed,omitempty"`
}

// summarize returns the report for results. If one node is reachable, the fault for another one is
// probably there, so it is only a warning.
func summarize(results []Result) Report {
	report := Report{Results: results}
	severity := health.Warning
	var failed []Result
	for _, r := range results {
		sibling := func(o Result) bool {
			return o.peer != "" && o.State == Works && o.Address.Addr().Is4() == r.Address.Addr().Is4()
		}
		switch {
		case r.State == Waiting:
			report.NotReady = true
		case r.State != Fails:
		case r.peer != "" && !r.obstacle.certain && slices.ContainsFunc(results, sibling):
			failed = append(failed, r)
		default:
			failed, severity, report.NotReady = append(failed, r), health.Error, true
			report.Confirmed = report.Confirmed || r.obstacle.certain
		}
	}
	if report.Confirmed {
		failed = slices.DeleteFunc(failed, func(r Result) bool { return !r.obstacle.certain })
	}
	if len(failed) > 0 {
		report.Problem = describe(failed, severity)
	}
	return report
}

func describe(failed []Result, severity health.Severity) *health.Problem {
	var (
		targets, causes []string
		blocks          []firewall.Block
		remedy          string
	)
	for _, r := range failed {
		targets, causes = addOnce(targets, r.To), addOnce(causes, cmp.Or(r.obstacle.cause, r.Message))
		blocks, remedy = append(blocks, r.obstacle.blocks...), cmp.Or(remedy, r.obstacle.remedy)
	}
	return &health.Problem{
		Code: health.PathBlocked, Component: names.PathProbes, Object: "pod network", Severity: severity,
		Cause:  "pods cannot reach " + strings.Join(targets, ", ") + ": " + strings.Join(causes, "; "),
		Remedy: cmp.Or(firewall.Command(blocks), remedy, "look for other filters and address translations: nft list ruleset; iptables-save; tc qdisc"),
	}
}

func addOnce(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

// Working names the paths that work.
func (r Report) Working() string {
	var list []string
	for _, result := range r.Results {
		if result.State == Works {
			list = addOnce(list, result.To)
		}
	}
	return strings.Join(list, ", ")
}

func waiting(reason string) Report {
	return summarize([]Result{{To: "the pod network", State: Waiting, Message: reason}})
}
