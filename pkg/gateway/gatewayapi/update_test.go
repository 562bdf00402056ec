package gatewayapi

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	corelisters "k8s.io/client-go/listers/core/v1"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/cache"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	gatewayfake "sigs.k8s.io/gateway-api/pkg/client/clientset/versioned/fake"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const twoGateways = `apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: kelp}
spec: {controllerName: kelp.io/gateway}
---
apiVersion: v1
kind: Service
metadata: {name: gateway, namespace: kelp-gateway}
spec: {type: LoadBalancer, selector: {app: gateway}, ports: [{name: http, port: 80}]}
status: {loadBalancer: {ingress: [{ip: 192.0.2.10}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: one, namespace: shop}
spec: {gatewayClassName: kelp, allowedListeners: {namespaces: {from: Same}}, listeners: [{name: http, port: 80, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: two, namespace: shop}
spec: {gatewayClassName: kelp, listeners: [{name: a, port: 80, protocol: HTTP, hostname: a.test}, {name: b, port: 80, protocol: HTTP, hostname: b.test}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {name: set, namespace: shop}
spec: {parentRef: {name: one}, listeners: [{name: c, port: 80, protocol: HTTP, hostname: c.test}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {name: tls, namespace: shop}
spec: {targetRefs: [{group: "", kind: Service, name: service-0}], validation: {hostname: web, wellKnownCACertificates: System}}`

// watchedCluster is a cluster whose caches get each write at once.
type watchedCluster struct {
	*cluster
	t      *testing.T
	stores map[string]cache.Store // by resource
	writes []string
}

func newWatchedCluster(t *testing.T) *watchedCluster {
	w := &watchedCluster{t: t, stores: map[string]cache.Store{}}
	kube, gateway := &fake.Clientset{}, &gatewayfake.Clientset{}
	kube.AddReactor("*", "*", w.react)
	gateway.AddReactor("*", "*", w.react)
	for _, resource := range watched {
		w.stores[resource] = cache.NewStore(cache.MetaNamespaceKeyFunc)
	}
	services := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{cache.NamespaceIndex: cache.MetaNamespaceIndexFunc})
	published := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{byRoute: routeIndex})
	w.stores["services"], w.stores["secrets"] = services, published
	w.cluster = &cluster{
		clients: clients{kube: kube, gateway: gateway}, addresses: func() []config.AddressRange { return nil }, changed: wakeup.New(), pending: pending{changes: noChanges()}, kinds: w.stores,
		others: &others{services: corelisters.NewServiceLister(services), documents: published, references: newReferences(kube, nil, nil)},
	}
	state := load(t, []byte(twoGateways))
	w.put("gatewayclasses", state.Classes[0])
	w.put("services", state.GatewayServices[0])
	w.put("gateways", state.Gateways[0])
	w.put("gateways", state.Gateways[1])
	w.put("listenersets", state.ListenerSets[0])
	w.put("backendtlspolicies", state.Policies[0])
	return w
}

func (w *watchedCluster) react(a clienttesting.Action) (bool, runtime.Object, error) {
	resource := a.GetResource().Resource
	w.writes = append(w.writes, a.GetVerb()+" "+resource)
	if deletion, ok := a.(clienttesting.DeleteActionImpl); ok {
		w.remove(resource, key(a.GetNamespace(), deletion.Name))
		return true, nil, nil
	}
	o := a.(clienttesting.CreateAction).GetObject() // or an update
	w.put(resource, o)
	return true, o, nil
}

func (w *watchedCluster) handlerOf(resource string) func(old, now any) {
	switch resource {
	case "services":
		return w.handler(w.others.references.unaffected("Service"))
	case "secrets":
		return w.handler(func(any, any) bool { return false })
	}
	return w.handler(kubewatch.SameSpec)
}

func (w *watchedCluster) put(resource string, o runtime.Object) {
	old, _, _ := w.stores[resource].Get(o)
	if err := w.stores[resource].Update(o); err != nil {
		w.t.Fatal(err)
	}
	w.handlerOf(resource)(old, o)
}

func (w *watchedCluster) remove(resource, key string) {
	if o, exists, _ := w.stores[resource].GetByKey(key); exists {
		_ = w.stores[resource].Delete(o) // it has a key
		w.handlerOf(resource)(o, nil)
	}
}

// settle runs passes while the loop would, and returns their writes.
func (w *watchedCluster) settle() string {
	w.t.Helper()
	for w.writes = nil; len(w.changed) > 0; {
		<-w.changed
		if err := w.sync(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
	}
	return strings.Join(w.writes, ", ")
}

// putRoute creates or changes a route. It keeps its status, as the API server does.
func (w *watchedCluster) putRoute(resource string, meta metav1.ObjectMeta, hostname, service string, parents ...gatewayv1.ParentReference) {
	meta.Namespace = "shop"
	common, hostnames := gatewayv1.CommonRouteSpec{ParentRefs: parents}, []gatewayv1.Hostname{gatewayv1.Hostname(hostname)}
	backend := gatewayv1.BackendRef{BackendObjectReference: gatewayv1.BackendObjectReference{Name: gatewayv1.ObjectName(service), Port: new(gatewayv1.PortNumber(80))}}
	old, _, _ := w.stores[resource].GetByKey(keyOf(&meta))
	if resource == "grpcroutes" {
		r := &gatewayv1.GRPCRoute{ObjectMeta: meta, Spec: gatewayv1.GRPCRouteSpec{CommonRouteSpec: common, Hostnames: hostnames, Rules: []gatewayv1.GRPCRouteRule{{BackendRefs: []gatewayv1.GRPCBackendRef{{BackendRef: backend}}}}}}
		if old != nil {
			r.Status = old.(*gatewayv1.GRPCRoute).Status
		}
		w.put(resource, r)
		return
	}
	r := &gatewayv1.HTTPRoute{ObjectMeta: meta, Spec: gatewayv1.HTTPRouteSpec{CommonRouteSpec: common, Hostnames: hostnames, Rules: []gatewayv1.HTTPRouteRule{{BackendRefs: []gatewayv1.HTTPBackendRef{{BackendRef: backend}}}}}}
	if old != nil {
		r.Status = old.(*gatewayv1.HTTPRoute).Status
	}
	w.put(resource, r)
}

func (w *watchedCluster) putService(name, port string) {
	w.put("services", &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: port, Port: 80}}}})
}

func TestCompilingAllRoutesAfterSomeChangesNothing(t *testing.T) {
	t.Parallel()
	parents := []gatewayv1.ParentReference{{Name: "one"}, {Name: "two"}, {Name: "two", SectionName: new(gatewayv1.SectionName("a"))}, {Name: "set", Kind: new(gatewayv1.Kind("ListenerSet"))}, {Name: "foreign"}}
	partial := 0
	for seed := range uint64(5) {
		random, w := rand.New(rand.NewPCG(seed, 0)), newWatchedCluster(t)
		for step := range 30 {
			for n := range 4 {
				resource, name, service := []string{"httproutes", "httproutes", "grpcroutes"}[random.IntN(3)], fmt.Sprint("route-", random.IntN(3)), fmt.Sprint("service-", random.IntN(3))
				switch i := random.IntN(len(parents)); random.IntN(8) {
				case 0, 1:
					w.remove(resource, "shop/"+name)
				case 2:
					w.remove("services", "shop/"+service)
				case 3:
					w.putService(service, fmt.Sprint("port-", step))
				case 4:
					if published := w.stores["secrets"].ListKeys(); len(published) > 0 {
						slices.Sort(published)
						w.remove("secrets", published[random.IntN(len(published))])
					}
				default:
					meta := metav1.ObjectMeta{Name: name, Generation: int64(4*step + n + 1), CreationTimestamp: metav1.Unix(random.Int64N(10), 0)}
					w.putRoute(resource, meta, string(rune('a'+random.IntN(4)))+".test", service, parents[i:min(i+1+random.IntN(2), len(parents))]...)
				}
				if before := w.compiler; n == 3 || random.IntN(3) > 0 {
					if w.settle() != "" && w.compiler == before {
						partial++
					}
				}
			}
			kept := w.compiler
			w.pending.add(nil)
			w.changed.Send()
			if writes := w.settle(); writes != "" {
				t.Fatalf("seed %d, step %d: compiling all objects leads to: %s", seed, step, writes)
			}
			w.compiler = kept // so that its mistakes add up
		}
	}
	if partial < 50 {
		t.Errorf("only %d changes were applied without compiling all objects", partial)
	}
}

// This test is not parallel, because it counts allocations.
func TestOneMoreRouteCostsTheSameWithManyOthers(t *testing.T) {
	var allocations []float64
	for _, size := range []int{30, 300} {
		w, count := newWatchedCluster(t), 0
		add := func() {
			count++
			name := fmt.Sprint("site-", count)
			w.putService(name, "http")
			w.putRoute("httproutes", metav1.ObjectMeta{Name: name}, name+".test", name, gatewayv1.ParentReference{Name: "one"})
		}
		w.putRoute("grpcroutes", metav1.ObjectMeta{Name: "api"}, "api.test", "api", gatewayv1.ParentReference{Name: "one"})
		for range size {
			add()
		}
		w.settle()
		allocations = append(allocations, testing.AllocsPerRun(5, func() {
			add()
			if got, want := w.settle(), "create secrets, update httproutes, update gateways"; got != want {
				t.Errorf("with %d routes, the writes are %q, want %q", size, got, want)
			}
		}))
	}
	t.Logf("allocations: %v", allocations)
	if allocations[1] > 1.5*allocations[0] {
		t.Errorf("one more route needs %.0f allocations, and %.0f with ten times as many", allocations[0], allocations[1])
	}
}
