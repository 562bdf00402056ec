package objects

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// typedClient is a client of client-go for objects of type T, with lists of type L.
type typedClient[T any, L runtime.Object] interface {
	Get(context.Context, string, metav1.GetOptions) (*T, error)
	List(context.Context, metav1.ListOptions) (L, error)
}

func all[T any, L runtime.Object](r request, items *[]T, client typedClient[T, L]) error {
	return listInto(r.ctx, items, client, metav1.ListOptions{}, 0)
}

// listInto appends the objects of a client to items. With a limit in the options, it reads pages until it has
// most objects.
func listInto[T any, L runtime.Object](ctx context.Context, items *[]T, client typedClient[T, L], opts metav1.ListOptions, most int) error {
	for {
		list, err := client.List(ctx, opts)
		if err != nil {
			return err
		}
		err = meta.EachListItem(list, func(o runtime.Object) error {
			*items = append(*items, *any(o).(*T))
			return nil
		})
		opts.Continue = any(list).(metav1.ListInterface).GetContinue()
		if err != nil || opts.Continue == "" {
			return err
		}
		if len(*items) >= most {
			return fmt.Errorf("only the first %d were read", len(*items))
		}
	}
}

func ownInto[T any](r request, items *[]T, resource schema.GroupVersionResource) (err error) {
	*items, err = own[T](r.ctx, r.Client, resource)
	return err
}

// listPods omits the holders of images. The leader reports their faults as those of their claims.
func listPods(r request) error {
	opts := metav1.ListOptions{Limit: PageSize}
	if r.node != "" {
		opts.FieldSelector = fields.OneTermEqualSelector("spec.nodeName", r.node).String()
	}
	err := listInto(r.ctx, &r.to.Pods, r.Kube.CoreV1().Pods(r.Namespace), opts, maxPods)
	r.to.Pods = slices.DeleteFunc(r.to.Pods, func(p corev1.Pod) bool { return apis.IsImageHolder(&p) })
	return err
}

func listEvents(r request) error {
	for _, selector := range []string{"type=Warning", "type=Normal,reason=Preempted"} {
		opts := metav1.ListOptions{FieldSelector: selector, Limit: 4 * PageSize}
		if err := listInto(r.ctx, &r.to.Events, r.Kube.CoreV1().Events(r.Namespace), opts, maxEvents); err != nil {
			return err
		}
	}
	return nil
}

func listServices(r request) error {
	err := all(r, &r.to.Services, r.Kube.CoreV1().Services(""))
	for i := range r.to.Services {
		if s := &r.to.Services[i]; s.Spec.Type == corev1.ServiceTypeLoadBalancer {
			r.to.LoadBalancers = append(r.to.LoadBalancers, *s)
		}
		if s := &r.to.Services[i]; s.Namespace == metav1.NamespaceSystem && s.Name == "kube-dns" {
			r.to.DNS = s
		}
	}
	return err
}

func listNamespaces(r request) error {
	err := all(r, &r.to.Namespaces, r.Kube.CoreV1().Namespaces())
	for _, n := range r.to.Namespaces {
		if n.Name == routing.Namespace {
			r.to.GatewayNamespace = append(r.to.GatewayNamespace, n)
		}
	}
	return err
}

func listLocalPathConfigs(r request) error {
	opts := metav1.ListOptions{FieldSelector: "metadata.name=local-path-config", ResourceVersion: "0"}
	return listInto(r.ctx, &r.to.LocalPathConfigs, r.Kube.CoreV1().ConfigMaps(""), opts, 0)
}

func listDNS(r request) error {
	opts := metav1.ListOptions{LabelSelector: "kubernetes.io/service-name=kube-dns"}
	return listInto(r.ctx, &r.to.DNSSlices, r.Kube.DiscoveryV1().EndpointSlices(metav1.NamespaceSystem), opts, 0)
}
