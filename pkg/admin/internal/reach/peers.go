package reach

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Peer is another server with components that are not ready.
type Peer struct {
	Name string
	// Problems are lines such as "datastore degraded: the disk is full", in the order in which
	// components start.
	Problems []string
}

// Peers asks the other servers about their components. It must run on a server, and omits those that
// have no problems or do not answer.
func Peers(ctx context.Context, cfg config.Config) []Peer {
	cluster, _, _ := membership.Read(cfg.Paths()) // if it is damaged, the servers are unknown
	conf, err := kubeclient.Config(pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	if err != nil || len(cluster.Servers) == 0 {
		return nil
	}
	conf.Timeout, conf.ServerName = Timeout, "kubernetes" // all servers have this name
	client, err := peer.ForConfig(conf)
	if err != nil {
		return nil
	}
	peers := make([]Peer, len(cluster.Servers))
	var running sync.WaitGroup
	for i, s := range cluster.Servers {
		if s.Name != cfg.Node.Name {
			running.Go(func() { peers[i] = Peer{s.Name, problemsAt(ctx, client.At(s.API))} })
		}
	}
	running.Wait()
	return slices.DeleteFunc(peers, func(p Peer) bool { return len(p.Problems) == 0 })
}

// problemsAt returns the failed checks of a server, without components that wait for others.
func problemsAt(ctx context.Context, server peer.Client) []string {
	err := server.Call(ctx, http.MethodGet, "/v1-kelp/readyz", nil, nil)
	report, notReady := errors.AsType[*peer.StatusError](err)
	if !notReady {
		return nil // Dial reports a server that does not respond
	}
	var problems, waiting []string
	for line := range strings.Lines(string(report.Body)) {
		switch problem, failed := strings.CutPrefix(strings.TrimSpace(line), "[-]"); {
		case !failed:
		case strings.Contains(problem, " waiting: waiting for "):
			waiting = append(waiting, problem)
		default:
			problems = append(problems, problem)
		}
	}
	if len(problems) == 0 {
		return waiting[:min(1, len(waiting))]
	}
	return problems
}
