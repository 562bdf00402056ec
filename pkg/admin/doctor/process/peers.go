package process

import (
	"fmt"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
)

// CheckPeers reports what the other servers say about their own components.
func CheckPeers(e evidence.Evidence) []finding.Finding {
	var list []finding.Finding
	for _, p := range e.Peers {
		cause := p.Problems[0]
		if more := len(p.Problems) - 1; more > 0 {
			cause += fmt.Sprintf(" (and %d more)", more)
		}
		f := finding.NewWarning(finding.SubjectServers, fmt.Sprintf("server %s has components that are not ready", p.Name), cause, suggest.On(p.Name, "kelp doctor"))
		list = append(list, f.About(p.Name))
	}
	return list
}
