package observe

import (
	"context"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
)

// Visible is what a user can read through the API who may not run the doctor on a server.
type Visible struct{ Evidence }

// CollectVisible lists nodes and workloads with the credentials of a user. If the user may not list the pods of all
// namespaces, it reads only the given one. It reads nothing of this machine.
func CollectVisible(ctx context.Context, user *rest.Config, namespace string) (Visible, error) {
	client, err := objects.For(user)
	if err != nil {
		return Visible{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, collectTimeout)
	defer cancel()
	if _, err := client.Kube.CoreV1().Pods("").List(ctx, metav1.ListOptions{Limit: 1}); apierrors.IsForbidden(err) {
		client.Namespace = namespace
	}
	return Visible{Collect(ctx, Evidence{Scope: ForUser, Config: config.Default(), Client: client}, Options{})}, nil
}

// Unchecked says what is missing.
func (v Visible) Unchecked() []string {
	list := []string{"components, datastore, network, sites, volumes and backups were not checked"}
	if v.Client.Namespace != "" {
		list = append(list, "other namespaces than "+v.Client.Namespace+" were not checked")
	}
	if len(v.Cluster.Errs) > 0 {
		list = append(list, "cannot list "+strings.Join(slices.Sorted(maps.Keys(v.Cluster.Errs)), ", "))
	}
	return list
}
