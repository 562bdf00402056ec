package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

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
}

func (t *Tally) add(namespace, name string, ready bool) {
	if t.Total++; !ready {
		t.NotReady = append(t.NotReady, namespace+"/"+name)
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
	if failed := checkRequests(e); len(failed) > 0 {
		return Applications{Unknown: failed[0].Text}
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
	for _, f := range checkRequests(e) {
		notes = append(notes, f.Text)
	}
	if e.Traffic.Silent > 0 {
		notes = append(notes, fmt.Sprintf("the errors of %d of the gateway's pods are unknown", e.Traffic.Silent))
	}
	return listSites(e), notes, nil
}

func collectApplications(ctx context.Context, cfg config.Config, limit time.Duration) (Evidence, error) {
	if server, err := bundle.Installed(cfg.Paths()); err == nil && !server {
		return Evidence{}, hint.Wrap(errors.New("this machine is not a server"), "run this command on a server")
	}
	client, err := objects.Connect(cfg, true)
	if err != nil {
		return Evidence{}, err
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	e := Evidence{Now: time.Now(), Config: cfg, Server: true, Cluster: client.ListApplications(limited)}
	e.Traffic = observeTraffic(ctx, cfg, client, e.Cluster)
	return e.withoutLeaving(), nil
}

func summarize(e Evidence) Applications {
	a := Applications{Workloads: tallyWorkloads(e.Cluster)}
	for _, s := range listSites(e) {
		a.Sites.add(s.Namespace, s.Name, s.State == SiteReady)
	}
	for _, c := range e.Cluster.Claims {
		a.Claims.add(c.Namespace, c.Name, c.Status.Phase == corev1.ClaimBound)
	}
	found := slices.Concat(checkPods(e), checkServed(e), checkSites(e), checkWebsites(e), checkTLSSecrets(e), checkManifests(e), checkCharts(e),
		checkDNSPolicies(e), checkDeletions(e))
	r := Report{Findings: found}.causesFirst(e)
	a.Problems = r.Count(Problem) + r.Count(Warning)
	return a
}

// tallyWorkloads counts what should run outside of kelp's namespaces, and Jobs that have failed.
func tallyWorkloads(c objects.Cluster) (t Tally) {
	add := func(o metav1.Object, ready bool) {
		if o.GetNamespace() != metav1.NamespaceSystem && o.GetNamespace() != routing.Namespace && o.GetDeletionTimestamp() == nil {
			t.add(o.GetNamespace(), o.GetName(), ready)
		}
	}
	for _, w := range workloadsOf(c) {
		if w.wanted > 0 {
			add(w, w.ready >= max(w.wanted, w.created) && w.failure == "")
		}
	}
	for i := range c.Jobs {
		if jobFailure(&c.Jobs[i], c.CronJobs) != nil {
			add(&c.Jobs[i], false)
		}
	}
	for i := range c.Pods {
		p := &c.Pods[i]
		counted := slices.Contains([]string{"ReplicaSet", "StatefulSet", "DaemonSet", "Job"}, controllerOf(p).Kind)
		if !counted && p.Status.Phase != corev1.PodSucceeded {
			add(p, podutil.IsPodReady(p))
		}
	}
	return t
}
