package observe

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
)

// Visible is what a user can read through the API who may not run the doctor on a server.
type Visible struct {
	Evidence
	Namespace string // of the workloads, "" for all

	Client objects.Client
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
	return Visible{Evidence: e.WithoutLeaving(), Namespace: namespace, Client: client}, nil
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
