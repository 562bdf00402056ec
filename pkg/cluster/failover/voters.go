package failover

import (
	"context"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

// reportVoters warns if too few servers can see a node die. It asks them only while the probes of this
// server get no answers, once a minute.
func (m *monitor) reportVoters(ctx context.Context) {
	if m.witness.CheckAnswers() == nil {
		health.Report(ctx, health.ProbesUnanswered, nil)
		return
	}
	if m.now().Sub(m.votersAsked) < time.Minute {
		return
	}
	m.votersAsked = m.now()
	if all, err := m.witness.askServers(ctx, m.servers); err == nil { // otherwise the last result stays
		health.Report(ctx, health.ProbesUnanswered, all.checkVoters())
	}
}

// checkVoters returns an error unless most servers have had an answer from another machine.
func (all reports) checkVoters() error {
	voters := 0
	for _, r := range all {
		known := 0
		for _, o := range r.Machines {
			if o.Probe == peers.Alive || o.silent() {
				known++
			}
		}
		if known > 1 { // a server counts itself as alive
			voters++
		}
	}
	if 2*voters > len(all) {
		return nil
	}
	return fmt.Errorf("%d of %d servers get answers to their probes, so the pods of a dead node are replaced only after six minutes", voters, len(all))
}
