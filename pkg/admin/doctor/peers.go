package doctor

import "fmt"

// checkPeers reports what the other servers say about their own components.
func checkPeers(e Evidence) []Finding {
	var list []Finding
	for _, p := range e.Peers {
		cause := p.Problems[0]
		if more := len(p.Problems) - 1; more > 0 {
			cause += fmt.Sprintf(" (and %d more)", more)
		}
		f := warning(subjectServers, fmt.Sprintf("server %s has components that are not ready", p.Name), cause, on(p.Name, "kelp doctor"))
		list = append(list, f.about(p.Name))
	}
	return list
}
