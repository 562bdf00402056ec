package together

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
)

// Read returns the objects of a namespace that Find needs.
func Read(ctx context.Context, kube kubernetes.Interface, namespace string) (objects []runtime.Object, _ error) {
	add := func(list runtime.Object, err error) error {
		if err != nil {
			return err
		}
		items, err := meta.ExtractList(list)
		objects = append(objects, items...)
		return err
	}
	all := metav1.ListOptions{}
	if err := add(kube.CoreV1().Pods(namespace).List(ctx, all)); err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	if err := add(kube.AppsV1().Deployments(namespace).List(ctx, all)); err != nil {
		return nil, fmt.Errorf("list Deployments: %w", err)
	}
	if err := add(kube.AppsV1().StatefulSets(namespace).List(ctx, all)); err != nil {
		return nil, fmt.Errorf("list StatefulSets: %w", err)
	}
	if err := add(kube.BatchV1().CronJobs(namespace).List(ctx, all)); err != nil {
		return nil, fmt.Errorf("list CronJobs: %w", err)
	}
	return objects, nil
}
