package doctor

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/internal/reach"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

const (
	// MachinesPath is where the local socket of a server has MachineProblems.
	MachinesPath = "/machines/problems"
	// MachinesTimeout is how long the server waits for the other machines.
	MachinesTimeout = 2 * time.Second
)

// MachineProblems has what other machines report about themselves, by name: the problems that alerts get.
type MachineProblems map[string][]health.Problem

// AskMachines returns the problems of the other machines that answer this server. Other checks report
// those that do not.
func AskMachines(ctx context.Context, cfg config.Config) (found MachineProblems) {
	_ = localapi.Call(ctx, cfg.Paths().StatusSocket, http.MethodGet, MachinesPath, 2*MachinesTimeout, nil, &found)
	return found
}

// checkMachines reports the problems of other machines. It shows none of their advice, which root would
// paste on a server.
func checkMachines(e Evidence) []Finding {
	var found groups
	for _, name := range slices.Sorted(maps.Keys(e.Machines)) {
		hasFinding := slices.ContainsFunc(e.Peers, func(p reach.Peer) bool { return p.Name == name })
		for _, p := range e.Machines[name] {
			ofComponent := p.Code == health.ComponentFailed || p.Code == health.ComponentNotReady
			if hasFinding && ofComponent {
				continue
			}
			cause, _, _ := strings.Cut(p.Cause, "\n")
			f := warning(subjectNodes, fmt.Sprintf("%s reports %s for %s", name, p.Code, p.Object), cause, on(name, "kelp doctor"))
			f.name = name
			found.add(string(p.Code)+" "+p.Object, f.about(name).follows(nodeDown(name), datastoreDown))
		}
	}
	return found.findings()
}
