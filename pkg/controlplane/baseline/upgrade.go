package baseline

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/containerd/log"
	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/pod-security-admission/api"
)

// LabelDependentNamespaces lifts the rule where it would break what an earlier release has allowed: in each
// namespace without a level whose workloads violate baseline, and can be changed by someone whom it would refuse.
func LabelDependentNamespaces(ctx context.Context, client kubernetes.Interface) error {
	namespaces, err := client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: "!" + api.EnforceLevelLabel})
	if err != nil {
		return fmt.Errorf("list namespaces: %w", err)
	}
	for _, namespace := range namespaces.Items {
		if namespace.Name == metav1.NamespaceSystem || namespace.DeletionTimestamp != nil {
			continue
		}
		who, err := dependentUser(ctx, client, namespace.Name)
		if err != nil {
			return fmt.Errorf("check Pod Security of namespace %s: %w", namespace.Name, err)
		}
		if who == "" {
			continue
		}
		patch := fmt.Appendf(nil, `{"metadata":{"labels":{%q:%q}}}`, api.EnforceLevelLabel, api.LevelPrivileged)
		if _, err := client.CoreV1().Namespaces().Patch(ctx, namespace.Name, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			return fmt.Errorf("label namespace %s: %w", namespace.Name, err)
		}
		log.G(ctx).WithField("name", namespace.Name).WithField("reason", who+" has rights only in namespaces, and manages privileged workloads there").
			Warn("labelled namespace to allow privileged pods")
	}
	return nil
}

// dependentUser returns a subject that may change a violating workload of a namespace, but not in kube-system, or "".
func dependentUser(ctx context.Context, client kubernetes.Interface, namespace string) (string, error) {
	bindings, err := client.RbacV1().RoleBindings(namespace).List(ctx, metav1.ListOptions{})
	if err != nil || len(bindings.Items) == 0 { // a ClusterRoleBinding also applies in kube-system
		return "", err
	}
	requests, err := refusableRequests(ctx, client, namespace)
	if err != nil {
		return "", err
	}
	for _, binding := range bindings.Items {
		for _, subject := range binding.Subjects {
			for _, request := range requests {
				isRefused, err := wouldBeRefused(ctx, client, identityOf(subject, namespace), request)
				if isRefused || err != nil {
					return subject.Kind + " " + subject.Name, err
				}
			}
		}
	}
	return "", nil
}

// refusableRequests returns the requests that write the violating workloads of a namespace.
func refusableRequests(ctx context.Context, client kubernetes.Interface, namespace string) (requests []authorizationv1.ResourceAttributes, _ error) {
	clients := map[string]rest.Interface{
		corev1.GroupName: client.CoreV1().RESTClient(), appsv1.GroupName: client.AppsV1().RESTClient(), batchv1.GroupName: client.BatchV1().RESTClient(),
	}
	for _, resource := range workloadResources {
		list, err := clients[resource.Group].Get().Namespace(namespace).Resource(resource.Resource).Do(ctx).Get()
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", resource, err)
		}
		_ = meta.EachListItem(list, func(object runtime.Object) error { // it is a list, and nothing fails
			if found, _ := violations(object); found == "" || isMadeByKubernetes(object.(metav1.Object)) || isLeftover(object) {
				return nil
			}
			for _, verb := range []string{"create", "update", "patch"} {
				request := authorizationv1.ResourceAttributes{Namespace: namespace, Verb: verb, Group: resource.Group, Resource: resource.Resource}
				if verb != "create" {
					request.Name = object.(metav1.Object).GetName()
				}
				if !slices.Contains(requests, request) {
					requests = append(requests, request)
				}
			}
			return nil
		})
	}
	return requests, nil
}

var workloadResources = []schema.GroupResource{
	corev1.Resource("pods"), corev1.Resource("replicationcontrollers"), corev1.Resource("podtemplates"),
	appsv1.Resource("deployments"), appsv1.Resource("replicasets"), appsv1.Resource("statefulsets"), appsv1.Resource("daemonsets"),
	batchv1.Resource("jobs"), batchv1.Resource("cronjobs"),
}

// isMadeByKubernetes reports whether a controller of Kubernetes or a kubelet has made an object from another one.
func isMadeByKubernetes(object metav1.Object) bool {
	owner := metav1.GetControllerOf(object)
	if owner == nil {
		return false
	}
	isCore := owner.APIVersion == "v1" && (owner.Kind == "ReplicationController" || owner.Kind == "Node")
	return isCore || owner.APIVersion == "apps/v1" || owner.APIVersion == "batch/v1"
}

// isLeftover reports whether an object is a finished pod that nothing creates again, such as one of kubectl debug.
func isLeftover(object runtime.Object) bool {
	pod, isPod := object.(*corev1.Pod)
	return isPod && len(pod.OwnerReferences) == 0 && (pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed)
}

func identityOf(subject rbacv1.Subject, namespaceOfBinding string) authorizationv1.SubjectAccessReviewSpec {
	switch subject.Kind {
	case rbacv1.GroupKind:
		return authorizationv1.SubjectAccessReviewSpec{Groups: []string{subject.Name, user.AllAuthenticated}}
	case rbacv1.ServiceAccountKind:
		namespace := cmp.Or(subject.Namespace, namespaceOfBinding)
		groups := append(serviceaccount.MakeGroupNames(namespace), user.AllAuthenticated)
		return authorizationv1.SubjectAccessReviewSpec{User: serviceaccount.MakeUsername(namespace, subject.Name), Groups: groups}
	}
	return authorizationv1.SubjectAccessReviewSpec{User: subject.Name, Groups: []string{user.AllAuthenticated}}
}

func wouldBeRefused(ctx context.Context, client kubernetes.Interface, who authorizationv1.SubjectAccessReviewSpec, request authorizationv1.ResourceAttributes) (bool, error) {
	may := func(namespace string) (bool, error) {
		request.Namespace = namespace
		who.ResourceAttributes = &request
		review, err := client.AuthorizationV1().SubjectAccessReviews().Create(ctx, &authorizationv1.SubjectAccessReview{Spec: who}, metav1.CreateOptions{})
		if err != nil {
			return false, fmt.Errorf("review access: %w", err)
		}
		return review.Status.Allowed, nil
	}
	if mayHere, err := may(request.Namespace); !mayHere {
		return false, err
	}
	mayEverywhere, err := may(metav1.NamespaceSystem)
	return !mayEverywhere && err == nil, err
}
