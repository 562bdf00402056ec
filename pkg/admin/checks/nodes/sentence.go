package nodes

import (
	"fmt"

	"github.com/kelp-project/kelp/pkg/admin/internal/wording"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/health"
)

// Describe returns the finding for a reported problem in the words of its alert. The node is the machine
// with the problem, or "" for this machine. A detail names the reporter and the code.
func Describe(f issue.Issue, node, reporter string) issue.Issue {
	p := health.Problem{Code: f.Code, Object: f.Object, Component: f.Component, Cause: f.Cause}
	f.Text, f.Cause = wording.Split(p, node)
	f.Details = []string{fmt.Sprintf("%s reports this as %s", reporter, f.Code)}
	return f
}
