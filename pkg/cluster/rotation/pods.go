package rotation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/pager"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// signingDelay is how long after a rotation running servers may still sign tokens with the old key.
const signingDelay = time.Minute

// maxNamed limits the pods in an error.
const maxNamed = 20

// reloading are the service accounts of packaged pods, which read each new token.
var reloading = []string{"kube-system/coredns", "kelp-gateway/gateway"}

// CheckPods returns an error that names the pods that may still use a token of an old key. A token
// stays valid for a year, and some programs never read the next one. Requests cannot show these pods:
// Multus sends none until a pod is created.
func CheckPods(ctx context.Context, documents *state.Store, client kubernetes.Interface) error {
	stored, err := state.Get[generation](ctx, documents, document)
	if err != nil {
		return err
	}
	pods, err := podsWithOldTokens(ctx, client, stored.Created.Add(signingDelay))
	if err != nil || len(pods) == 0 {
		return err
	}
	if more := len(pods) - maxNamed; more > 0 {
		pods = append(pods[:maxNamed], fmt.Sprintf("and %d more", more))
	}
	return fmt.Errorf("pods from before the rotation lose access to the API if they read their token only once; re-create them: %s", strings.Join(pods, ", "))
}

func podsWithOldTokens(ctx context.Context, client kubernetes.Interface, newKeySince time.Time) ([]string, error) {
	bound, err := boundAccounts(ctx, client)
	if err != nil {
		return nil, err
	}
	pages := pager.New(func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
		return client.CoreV1().Pods("").List(ctx, opts)
	})
	var names []string
	err = pages.EachListItem(ctx, metav1.ListOptions{}, func(o runtime.Object) error {
		if p, ok := o.(*corev1.Pod); ok && runsSince(p, newKeySince) && mayKeepToken(p, bound) {
			names = append(names, p.Namespace+"/"+p.Name)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	slices.Sort(names)
	return names, nil
}

func runsSince(p *corev1.Pod, t time.Time) bool {
	ended := p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
	return !ended && p.Status.StartTime != nil && p.Status.StartTime.Time.Before(t)
}

// mayKeepToken is false for most pods: they have the account default, without a role.
func mayKeepToken(p *corev1.Pod, bound map[string]bool) bool {
	account := p.Namespace + "/" + p.Spec.ServiceAccountName
	hasNoRole := p.Spec.ServiceAccountName == "default" && !bound[account]
	if hasNoRole || slices.Contains(reloading, account) {
		return false
	}
	return slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool {
		return v.Projected != nil && slices.ContainsFunc(v.Projected.Sources, func(s corev1.VolumeProjection) bool { return s.ServiceAccountToken != nil })
	})
}

// boundAccounts returns the service accounts that a binding names, as NAMESPACE/NAME.
func boundAccounts(ctx context.Context, client kubernetes.Interface) (map[string]bool, error) {
	cluster, err := client.RbacV1().ClusterRoleBindings().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list cluster role bindings: %w", err)
	}
	namespaced, err := client.RbacV1().RoleBindings("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list role bindings: %w", err)
	}
	bound := map[string]bool{}
	add := func(namespace string, subjects []rbacv1.Subject) {
		for _, s := range subjects {
			if s.Kind == rbacv1.ServiceAccountKind {
				bound[cmp.Or(s.Namespace, namespace)+"/"+s.Name] = true
			}
		}
	}
	for _, b := range cluster.Items {
		add("", b.Subjects)
	}
	for _, b := range namespaced.Items {
		add(b.Namespace, b.Subjects)
	}
	return bound, nil
}
