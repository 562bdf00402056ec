package failover

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/kubernetes"
)

// ownerReader reads the owners of pods, once for each ReplicaSet.
type ownerReader struct {
	client kubernetes.Interface
	bySet  map[types.NamespacedName]Owners
}

func newOwnerReader(client kubernetes.Interface) ownerReader {
	return ownerReader{client: client, bySet: map[types.NamespacedName]Owners{}}
}

func (r ownerReader) of(ctx context.Context, pod *corev1.Pod) (Owners, error) {
	set := types.NamespacedName{Namespace: pod.Namespace, Name: controllerName(pod, "ReplicaSet")}
	if !canExist(set.Name) || pod.DeletionTimestamp != nil {
		return Owners{}, nil
	}
	if owners, known := r.bySet[set]; known {
		return owners, nil
	}
	owners, err := r.read(ctx, set)
	if err == nil {
		r.bySet[set] = owners
	}
	return owners, err
}

func (r ownerReader) read(ctx context.Context, name types.NamespacedName) (Owners, error) {
	set, err := r.client.AppsV1().ReplicaSets(name.Namespace).Get(ctx, name.Name, metav1.GetOptions{})
	if err != nil {
		return Owners{}, ignoreNotFound(err)
	}
	owner := controllerName(set, "Deployment")
	if !canExist(owner) {
		return Owners{ReplicaSet: set}, nil
	}
	deployment, err := r.client.AppsV1().Deployments(name.Namespace).Get(ctx, owner, metav1.GetOptions{})
	if err != nil {
		return Owners{ReplicaSet: set}, ignoreNotFound(err)
	}
	return Owners{ReplicaSet: set, Deployment: deployment}, nil
}

// canExist reports whether a workload can have a name. The API accepts any text in a reference to an owner.
func canExist(name string) bool { return len(validation.IsDNS1123Subdomain(name)) == 0 }
