package scheduler

import (
	"strconv"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/pki"
)

var identity = flags.Identity{Client: pki.Scheduler, Serving: pki.SchedulerServing, Port: 10259}

// The limits of requests to the API server, per second and in a burst. With upstream's 50 and 100, the
// scheduler assigns at most 50 pods per second. API priority and fairness protects the API server
// anyway.
const clientQPS, clientBurst = 200, 400

// Args returns kelp's arguments for kube-scheduler.
func Args(cfg config.Config, p config.Paths) *arguments.Set {
	s := arguments.NewSet("kube-scheduler")
	flags.ClientArgs(s, cfg, p, identity)
	s.Default("kube-api-qps", strconv.Itoa(clientQPS))
	s.Default("kube-api-burst", strconv.Itoa(clientBurst))
	s.Refused("write-config-to", "use kelp args kube-scheduler instead")
	for name, r := range removed {
		s.Removed(name, r.Release, r.Replacement)
	}
	return s
}
