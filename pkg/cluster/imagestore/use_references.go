package imagestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/pager"
)

// listReferences returns the images of pods, also of those that ran within the last hour, and of the
// workloads that can create pods. Old ReplicaSets count, because a rollback needs their images.
func listReferences(ctx context.Context, kube kubernetes.Interface) (list []string, err error) {
	pulls := func(ctx context.Context, opts metav1.ListOptions) (*corev1.EventList, error) {
		opts.FieldSelector = "reason=Pulled"
		return kube.CoreV1().Events("").List(ctx, opts)
	}
	err = errors.Join(
		addReferences(ctx, &list, pulls),
		addReferences(ctx, &list, kube.CoreV1().Pods("").List),
		addReferences(ctx, &list, kube.CoreV1().ReplicationControllers("").List),
		addReferences(ctx, &list, kube.AppsV1().Deployments("").List),
		addReferences(ctx, &list, kube.AppsV1().ReplicaSets("").List),
		addReferences(ctx, &list, kube.AppsV1().StatefulSets("").List),
		addReferences(ctx, &list, kube.AppsV1().DaemonSets("").List),
		addReferences(ctx, &list, kube.BatchV1().Jobs("").List),
		addReferences(ctx, &list, kube.BatchV1().CronJobs("").List))
	if err != nil {
		return nil, fmt.Errorf("list users of images: %w", err)
	}
	return list, nil
}

func addReferences[L runtime.Object](ctx context.Context, to *[]string, list func(context.Context, metav1.ListOptions) (L, error)) error {
	pages := pager.New(func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) { return list(ctx, opts) })
	return pages.EachListItem(ctx, metav1.ListOptions{}, func(o runtime.Object) error {
		*to = append(*to, referencesOf(o)...)
		return nil
	})
}

func referencesOf(object runtime.Object) []string {
	switch o := object.(type) {
	case *corev1.Event: // the kubelet quotes the image, also if the node had it already
		_, rest, _ := strings.Cut(o.Message, `"`)
		image, _, _ := strings.Cut(rest, `"`)
		return []string{image}
	case *corev1.Pod:
		return podImages(o.Spec)
	case *corev1.ReplicationController:
		return podImages(o.Spec.Template.Spec) // the API requires a template
	case *appsv1.Deployment:
		return podImages(o.Spec.Template.Spec)
	case *appsv1.ReplicaSet:
		return podImages(o.Spec.Template.Spec)
	case *appsv1.StatefulSet:
		return podImages(o.Spec.Template.Spec)
	case *appsv1.DaemonSet:
		return podImages(o.Spec.Template.Spec)
	case *batchv1.Job:
		return podImages(o.Spec.Template.Spec)
	case *batchv1.CronJob:
		return podImages(o.Spec.JobTemplate.Spec.Template.Spec)
	}
	return nil
}

func podImages(pod corev1.PodSpec) (list []string) {
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		list = append(list, c.Image)
	}
	for _, c := range pod.EphemeralContainers {
		list = append(list, c.Image)
	}
	for _, v := range pod.Volumes {
		if v.Image != nil {
			list = append(list, v.Image.Reference)
		}
	}
	return list
}
