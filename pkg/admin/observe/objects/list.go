package objects

import (
	"context"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Cluster contains the objects that were read. An agent can read only its own node and the pods on
// it.
type Cluster struct {
	Nodes        []corev1.Node
	Pods         []corev1.Pod
	Events       []corev1.Event // warnings and preemptions
	Claims       []corev1.PersistentVolumeClaim
	Volumes      []corev1.PersistentVolume
	Classes      []storagev1.StorageClass
	Deployments  []appsv1.Deployment
	ReplicaSets  []appsv1.ReplicaSet
	StatefulSets []appsv1.StatefulSet
	DaemonSets   []appsv1.DaemonSet
	Jobs         []batchv1.Job
	CronJobs     []batchv1.CronJob
	Autoscalers  []autoscalingv2.HorizontalPodAutoscaler
	Namespaces   []corev1.Namespace
	Leases       []coordinationv1.Lease // in kube-system
	DNS          *corev1.Service        // nil if it does not exist
	DNSSlices    []discoveryv1.EndpointSlice
	// LoadBalancers are the Services of type LoadBalancer.
	LoadBalancers  []corev1.Service
	Ingresses      []networkingv1.Ingress
	IngressClasses []networkingv1.IngressClass
	Certificates   []Certificate // for host names of the gateway
	Routes         []RouteProblem
	SiteSettings   []RouteProblem // also those without problems
	SilencedRoutes []routing.Report
	Websites       []Website
	TLSSecrets     []SiteCertificate // of users
	Services       []corev1.Service
	Policies       []networkingv1.NetworkPolicy
	ChartConfigs   []apis.HelmChartConfig
	Webhooks       []Webhook
	APIServices    []unstructured.Unstructured // of aggregated APIs
	Addons         []apis.Addon
	Charts         []apis.HelmChart
	Snapshots      []apis.Snapshot
	Upgrades       []apis.Upgrade
	// OtherSites are the Gateways, their routes and the IngressRoutes, of all classes.
	OtherSites []unstructured.Unstructured
	// CustomSlices are the EndpointSlices that do not come from the selector of a Service.
	CustomSlices []discoveryv1.EndpointSlice
	// LocalPathConfigs are the ConfigMaps with the settings of local-path-provisioner.
	LocalPathConfigs []corev1.ConfigMap
	// GatewayNamespace has one item if the gateway is deployed.
	GatewayNamespace []corev1.Namespace
	// Sites lists, by node, the routes with a backend that runs only there.
	Sites map[string][]string
	// Keys has the ConfigMaps and Secrets that were read, because pods refer to them.
	Keys map[Name]Keys
	// History is read only for the doctor, and for the namespaces of applications that fail.
	History History
	// Denied lists required permissions that control plane users lack, by user.
	Denied map[string][]string
	// Tunnels contains, by node, why the API server cannot reach the kubelet, or "" if it can.
	Tunnels map[string]string
	// Errs contains the errors of requests that failed, by resource.
	Errs map[string]string
}

// RouteProblem is what does not work in an Ingress or a route of the gateway.
type RouteProblem struct {
	Kind, Namespace, Name string
	Group                 string // can be empty
	Failing               bool   // some or all requests are rejected
	Problems              []string
	Unresolved            []routing.Reference
}

// requests runs requests concurrently and records their errors.
type requests struct {
	running sync.WaitGroup

	mu      sync.Mutex
	errs    map[string]string
	slowest time.Duration
}

// add starts a request whose duration tells how fast the API server is.
func (r *requests) add(resource string, request func() error) {
	r.addUntimed(resource, func() error {
		start := time.Now()
		err := request()
		r.mu.Lock()
		defer r.mu.Unlock()
		r.slowest = max(r.slowest, time.Since(start))
		return err
	})
}

// addUntimed starts a series of requests, or one for a custom resource: the API server delays the
// first request for such a resource by a second, while it fills its cache. Each request writes to a
// variable of its own.
func (r *requests) addUntimed(resource string, request func() error) {
	r.running.Go(func() {
		if err := request(); err != nil {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.errs[resource] = err.Error()
		}
	})
}

// typedClient is a client of client-go for objects of type T, with lists of type L.
type typedClient[T any, L runtime.Object] interface {
	Get(context.Context, string, metav1.GetOptions) (*T, error)
	List(context.Context, metav1.ListOptions) (L, error)
}

// listInto returns a request that appends the objects of a client to items.
func listInto[T any, L runtime.Object](ctx context.Context, items *[]T, client typedClient[T, L], opts metav1.ListOptions) func() error {
	return func() error {
		list, err := client.List(ctx, opts)
		if err != nil {
			return err
		}
		return meta.EachListItem(list, func(o runtime.Object) error {
			*items = append(*items, *any(o).(*T))
			return nil
		})
	}
}

// List reads everything that kelp doctor checks. It returns the duration of the slowest request,
// too.
func (c Client) List(ctx context.Context, node string, server bool) (Cluster, time.Duration) {
	var all Cluster
	r := &requests{errs: map[string]string{}}
	if server {
		c.listForStatus(ctx, r, &all)
		c.listWorkloads(ctx, r, &all)
		c.listDNS(ctx, r, &all)
		c.listServed(ctx, r, &all)
		c.listAdmission(ctx, r, &all)
	} else {
		c.listOwn(ctx, r, &all, node)
	}
	r.running.Wait()
	all.Errs = r.errs
	return all, r.slowest
}

// ListAdmission reads what can block requests: webhooks, aggregated APIs and missing permissions.
func (c Client) ListAdmission(ctx context.Context) Cluster { return listWith(ctx, c.listAdmission) }

// ListDNS reads the Service of the cluster DNS and its endpoints.
func (c Client) ListDNS(ctx context.Context) Cluster { return listWith(ctx, c.listDNS) }

func listWith(ctx context.Context, start func(context.Context, *requests, *Cluster)) (all Cluster) {
	r := &requests{errs: map[string]string{}}
	start(ctx, r, &all)
	r.running.Wait()
	all.Errs = r.errs
	return all
}

func (c Client) listAdmission(ctx context.Context, r *requests, all *Cluster) {
	r.addUntimed("webhooks", func() (err error) { all.Webhooks, err = c.webhooks(ctx); return err })
	r.add("apiservices", func() (err error) { all.APIServices, err = c.aggregated(ctx); return err })
	r.addUntimed("permissions", func() (err error) { all.Denied, err = c.denied(ctx); return err })
}

// ListForStatus reads what kelp status shows of the cluster.
func (c Client) ListForStatus(ctx context.Context, node string, server bool) Cluster {
	var all Cluster
	r := &requests{errs: map[string]string{}}
	if server {
		c.listForStatus(ctx, r, &all)
	} else {
		c.listOwn(ctx, r, &all, node)
	}
	r.running.Wait()
	all.Errs = r.errs
	return all
}

func (c Client) listForStatus(ctx context.Context, r *requests, all *Cluster) {
	r.add("nodes", func() (err error) { all.Nodes, err = c.Nodes(ctx); return err })
	r.addUntimed("snapshots", func() (err error) { all.Snapshots, err = own[apis.Snapshot](ctx, c, apis.Snapshots); return err })
	r.addUntimed("upgrades", func() (err error) { all.Upgrades, err = own[apis.Upgrade](ctx, c, apis.Upgrades); return err })
	r.add("leases", listInto(ctx, &all.Leases, c.Kube.CoordinationV1().Leases(metav1.NamespaceSystem), metav1.ListOptions{}))
}

// listOwn reads what the identity of a node can read.
func (c Client) listOwn(ctx context.Context, r *requests, all *Cluster, node string) {
	r.add("nodes", func() error {
		n, err := c.Kube.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
		if err == nil {
			all.Nodes = []corev1.Node{*n}
		}
		return err
	})
	r.add("pods", func() (err error) {
		all.Pods, err = c.pods(ctx, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("spec.nodeName", node).String()})
		return err
	})
}

func (c Client) listWorkloads(ctx context.Context, r *requests, all *Cluster) {
	opts := metav1.ListOptions{}
	r.add("pods", func() (err error) { all.Pods, err = c.pods(ctx, opts); return err })
	warnings := metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("type", corev1.EventTypeWarning).String(), Limit: 2000}
	preemptions := metav1.ListOptions{FieldSelector: "type=Normal,reason=Preempted", Limit: PageSize}
	r.addUntimed("events", func() error {
		events := c.Kube.CoreV1().Events(c.namespace)
		if err := listInto(ctx, &all.Events, events, warnings)(); err != nil {
			return err
		}
		return listInto(ctx, &all.Events, events, preemptions)()
	})
	r.add("persistentvolumeclaims", listInto(ctx, &all.Claims, c.Kube.CoreV1().PersistentVolumeClaims(c.namespace), opts))
	r.add("persistentvolumes", listInto(ctx, &all.Volumes, c.Kube.CoreV1().PersistentVolumes(), opts))
	r.add("storageclasses", listInto(ctx, &all.Classes, c.Kube.StorageV1().StorageClasses(), opts))
	r.add("replicasets", listInto(ctx, &all.ReplicaSets, c.Kube.AppsV1().ReplicaSets(c.namespace), opts))
	r.add("deployments", listInto(ctx, &all.Deployments, c.Kube.AppsV1().Deployments(c.namespace), opts))
	r.add("statefulsets", listInto(ctx, &all.StatefulSets, c.Kube.AppsV1().StatefulSets(c.namespace), opts))
	r.add("daemonsets", listInto(ctx, &all.DaemonSets, c.Kube.AppsV1().DaemonSets(c.namespace), opts))
	r.add("jobs", listInto(ctx, &all.Jobs, c.Kube.BatchV1().Jobs(c.namespace), opts))
	r.add("cronjobs", listInto(ctx, &all.CronJobs, c.Kube.BatchV1().CronJobs(c.namespace), opts))
}

func (c Client) listDNS(ctx context.Context, r *requests, all *Cluster) {
	r.add("services", func() error {
		s, err := c.Kube.CoreV1().Services(metav1.NamespaceSystem).Get(ctx, "kube-dns", metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		if err == nil {
			all.DNS = s
		}
		return err
	})
	ofDNS := metav1.ListOptions{LabelSelector: "kubernetes.io/service-name=kube-dns"}
	r.add("endpointslices", listInto(ctx, &all.DNSSlices, c.Kube.DiscoveryV1().EndpointSlices(metav1.NamespaceSystem), ofDNS))
}
