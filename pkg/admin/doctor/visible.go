package doctor

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/config"
)

// Visible is what a user can read through the API who may not run the doctor on a server.
type Visible struct {
	Evidence
	Namespace string // of the workloads, "" for all

	client objects.Client
}

// CollectVisible lists nodes and workloads with the credentials of a user, who may have only one
// namespace. It reads nothing of this machine.
func CollectVisible(ctx context.Context, user *rest.Config, namespace string) (Visible, error) {
	client, err := objects.For(user)
	if err != nil {
		return Visible{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, collectTimeout)
	defer cancel()
	e := Evidence{Now: time.Now(), Config: config.Default(), API: API{URL: client.URL}}
	e.Cluster, namespace = client.ListVisible(ctx, namespace)
	return Visible{Evidence: e.withoutLeaving(), Namespace: namespace, client: client}, nil
}

// Lacks reports whether one of the resources could not be listed.
func (v Visible) Lacks(resources ...string) bool { return v.lacks(resources...) }

// Workloads counts the workloads, or returns nil if a kind of them could not be listed.
func (v Visible) Workloads() *Tally {
	if v.lacks(workloadsNeed...) {
		return nil
	}
	return new(tallyWorkloads(v.Evidence))
}

// Unchecked says what is missing.
func (v Visible) Unchecked() []string {
	list := []string{"components, datastore, network, sites, volumes and backups were not checked"}
	if v.Namespace != "" {
		list = append(list, "other namespaces than "+v.Namespace+" were not checked")
	}
	if len(v.Cluster.Errs) > 0 {
		list = append(list, "cannot list "+strings.Join(slices.Sorted(maps.Keys(v.Cluster.Errs)), ", "))
	}
	return list
}

// Diagnose returns the problems of nodes and pods. It calls nothing good, because it has only what
// these report about themselves.
func (v Visible) Diagnose() Report {
	r := Report{Node: v.API.URL, Time: v.Now, Partial: true}
	if len(v.Cluster.Nodes) > 0 {
		r.Findings = checkNodes(v.Evidence)
	}
	r.Findings = append(r.Findings, checkPods(v.Evidence)...)
	for i, f := range r.Findings {
		if f.Level == Good {
			r.Findings[i].Level = Note
		}
	}
	for _, text := range v.Unchecked() {
		r.Findings = append(r.Findings, unknown(subjectCluster, text))
	}
	return r.causesFirst(v.Evidence)
}
