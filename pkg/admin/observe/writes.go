package observe

import (
	"context"
	"sync"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// Write is a write that the cluster depends on. It was tried as a dry run: webhooks and admission
// policies receive it, but nothing changes.
type Write struct {
	What            string // such as "heartbeats of kubelets"
	Group, Resource string
	Err             string
	// Rejected is set if the API server decided against the write, and did not just fail.
	Rejected bool
}

// What the writes are.
const (
	Heartbeats  = "heartbeats of kubelets"
	LeaderLease = "updates of the leader lease"
	NewPods     = "new pods"
)

// WriteTimeout is the limit of the API server for a write. A webhook may hang.
const WriteTimeout = "1500ms"

// observeWrites tries writes that the cluster depends on.
func observeWrites(ctx context.Context, client objects.Client, c objects.Cluster) []Write {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "kelp-doctor-", Namespace: metav1.NamespaceDefault},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "kelp.io/doctor"}}},
	}
	writes := []Write{{What: NewPods, Resource: "pods"}}
	requests := []*rest.Request{client.Kube.CoreV1().RESTClient().Post().Namespace(pod.Namespace).Resource("pods").Body(pod)}
	update := func(what, namespace, lease string) {
		writes = append(writes, Write{What: what, Group: coordinationv1.GroupName, Resource: "leases"})
		requests = append(requests, client.Kube.CoordinationV1().RESTClient().Patch(types.MergePatchType).Namespace(namespace).Resource("leases").Name(lease).
			Body([]byte(`{"metadata":{"annotations":{"kelp.io/checked-by":"doctor"}}}`)))
	}
	if len(c.Nodes) > 0 {
		update(Heartbeats, corev1.NamespaceNodeLease, c.Nodes[0].Name)
	}
	if objects.Leader(c.Leases) != "" {
		update(LeaderLease, metav1.NamespaceSystem, objects.LeaderLease)
	}
	var running sync.WaitGroup
	for i, request := range requests {
		running.Go(func() {
			err := request.Param("dryRun", metav1.DryRunAll).Param("timeout", WriteTimeout).MaxRetries(0).Do(ctx).Error()
			if err != nil && !apierrors.IsNotFound(err) {
				writes[i].Err = err.Error()
				writes[i].Rejected = apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
			}
		})
	}
	running.Wait()
	return writes
}

func readWrites(ctx context.Context, e Evidence, found *Evidence) {
	found.Writes = observeWrites(ctx, e.Client, e.Cluster)
}
