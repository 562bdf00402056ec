package doctor

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Applications summarizes what users run in the cluster.
type Applications struct {
	Sites     Tally `json:"sites"`
	Workloads Tally `json:"workloads"`
	Claims    Tally `json:"claims"`
	// Problems counts the problems and warnings of the doctor about them, by cause.
	Problems int `json:"problems"`
	// Unknown says why nothing was counted.
	Unknown string `json:"unknown,omitempty"`
}

// Tally counts objects, and names those that are not ready.
type Tally struct {
	Total    int      `json:"total"`
	NotReady []string `json:"notReady,omitempty"`
	// Failing and Unchecked count some of those that are not ready.
	Failing   int `json:"failing,omitempty"`
	Unchecked int `json:"unchecked,omitempty"`
}

func (t *Tally) add(v verdict) {
	t.Total++
	name := v.namespace + "/" + v.name
	switch v.state {
	case Ready:
	case Failing: // these are named first
		t.NotReady = slices.Insert(t.NotReady, t.Failing, name)
		t.Failing++
	case Unchecked:
		t.NotReady = append(t.NotReady, name)
		t.Unchecked++
	default:
		t.NotReady = append(t.NotReady, name)
	}
}

// summaryTimeout limits the requests for objects, so that kelp status stays quick.
const summaryTimeout = 4 * time.Second

// SummarizeApplications checks the objects of users from a server.
func SummarizeApplications(ctx context.Context, cfg config.Config) Applications {
	e, err := collectApplications(ctx, cfg, summaryTimeout)
	if err != nil {
		return Applications{Unknown: err.Error()}
	}
	return summarize(e)
}

// Sites lists the sites from a server. The notes say what the list lacks.
func Sites(ctx context.Context, cfg config.Config) (sites []Site, notes []string, err error) {
	e, err := collectApplications(ctx, cfg, apiTimeout)
	if err != nil {
		return nil, nil, err
	}
	if cause := e.Cluster.Errs["routes"]; cause != "" {
		return nil, nil, hint.Wrap(errors.New("list sites: "+cause), "kelp status shows whether kelp runs")
	}
	for _, f := range checkUnchecked(e) {
		notes = append(notes, f.Text)
	}
	return judgeSites(e), notes, nil
}

// collectApplications gathers the part of the doctor's evidence that the verdicts need.
func collectApplications(ctx context.Context, cfg config.Config, limit time.Duration) (Evidence, error) {
	server, err := bundle.Installed(cfg.Paths())
	if err == nil && !server {
		return Evidence{}, hint.Wrap(errors.New("this machine is not a server"), "run this command on a server")
	}
	client, err := objects.Connect(cfg, true)
	if err != nil {
		return Evidence{}, err
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	e := Evidence{Now: time.Now(), Config: cfg, Server: true, Cluster: client.ListApplications(limited)}
	var running sync.WaitGroup
	running.Go(func() { e.Failover.silent = SilentNodes(ctx, cfg, e.Cluster.Nodes) })
	e.Traffic = observeTraffic(ctx, cfg, client, e.Cluster)
	running.Wait()
	return e.withoutLeaving(), nil
}

func summarize(e Evidence) Applications {
	if failed := checkRequests(e); len(failed) > 0 {
		return Applications{Unknown: failed[0].Text}
	}
	a := Applications{Workloads: tallyWorkloads(e)}
	for _, s := range judgeSites(e) {
		a.Sites.add(s.verdict())
	}
	for _, v := range judgeClaims(e) {
		a.Claims.add(v)
	}
	r := Report{Findings: run(e, applicationChecks)}.causesFirst(e)
	a.Problems = r.Count(Problem) + r.Count(Warning)
	return a
}

// tallyWorkloads counts the workloads of users, and those of kelp's namespaces that fail.
func tallyWorkloads(e Evidence) (t Tally) {
	for _, v := range judgeWorkloads(e) {
		ofUser := v.namespace != metav1.NamespaceSystem && v.namespace != routing.Namespace
		if ofUser || v.alert.Code != "" {
			t.add(v.verdict)
		}
	}
	return t
}
