package evidence

import (
	"context"
	"net/http"
	"time"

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
