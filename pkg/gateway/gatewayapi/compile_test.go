package gatewayapi

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/pkg/consts"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/golden"
)

// load reads the objects of a cluster. A comment "# addresses: CIDR" adds addresses for Gateways.
func load(t *testing.T, text []byte) State {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, gatewayv1.Install} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	decoder := serializer.NewCodecFactory(scheme, serializer.EnableStrict).UniversalDeserializer()
	state := State{Version: consts.BundleVersion}
	others := map[string]runtime.Object{}
	for document := range bytes.SplitSeq(text, []byte("\n---\n")) {
		if _, pool, ok := strings.Cut(string(document), "# addresses: "); ok {
			pool, _, _ = strings.Cut(pool, "\n")
			state.Addresses = append(state.Addresses, config.AddressRange{Prefix: netip.MustParsePrefix(pool)})
		}
		object, _, err := decoder.Decode(document, nil, nil)
		if err != nil {
			t.Fatalf("%v in:\n%s", err, document)
		}
		switch o := object.(type) {
		case *gatewayv1.GatewayClass:
			state.Classes = append(state.Classes, o)
		case *gatewayv1.Gateway:
			state.Gateways = append(state.Gateways, o)
		case *gatewayv1.ListenerSet:
			state.ListenerSets = append(state.ListenerSets, o)
		case *gatewayv1.HTTPRoute:
			state.HTTPRoutes = append(state.HTTPRoutes, o)
		case *gatewayv1.GRPCRoute:
			state.GRPCRoutes = append(state.GRPCRoutes, o)
		case *gatewayv1.TLSRoute:
			state.TLSRoutes = append(state.TLSRoutes, o)
		case *gatewayv1.ReferenceGrant:
			state.Grants = append(state.Grants, o)
		case *gatewayv1.BackendTLSPolicy:
			state.Policies = append(state.Policies, o)
		default:
			m := o.(metav1.Object)
			if s, ok := o.(*corev1.Service); ok && s.Namespace == routing.Namespace {
				state.GatewayServices = append(state.GatewayServices, s)
			}
			others[fmt.Sprintf("%T %s", o, keyOf(m))] = o
		}
	}
	state.Namespace = func(name string) *corev1.Namespace { return find[*corev1.Namespace](others, "", name) }
	state.Service = func(namespace, name string) *corev1.Service { return find[*corev1.Service](others, namespace, name) }
	state.Secret = func(namespace, name string) *corev1.Secret { return find[*corev1.Secret](others, namespace, name) }
	state.ConfigMap = func(namespace, name string) *corev1.ConfigMap {
		return find[*corev1.ConfigMap](others, namespace, name)
	}
	return state
}

func find[T runtime.Object](objects map[string]runtime.Object, namespace, name string) T {
	var none T
	object, _ := objects[fmt.Sprintf("%T %s/%s", none, namespace, name)].(T)
	return object
}

// describe returns a result as text: the routing documents, the Services, and the conditions.
func describe(t *testing.T, result Result) []byte {
	t.Helper()
	secrets := fake.NewClientset().CoreV1().Secrets(routing.Namespace)
	if err := documents.Publish(context.Background(), secrets, nil, &result.Documents); err != nil {
		t.Fatal(err)
	}
	published, err := secrets.List(context.Background(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, s := range published.Items {
		lines = append(lines, fmt.Sprintf("%s %s %s", s.Labels[routing.Label], s.Annotations[documents.ObjectAnnotation], s.Data[routing.Key]))
	}
	slices.Sort(lines)
	lines = append(lines, "")
	for _, s := range result.Services {
		for _, p := range s.Spec.Ports {
			lines = append(lines, fmt.Sprintf("service %s %s %d to %d %s%v", s.Name, p.Protocol, p.Port, p.TargetPort.IntVal, s.Spec.LoadBalancerIP, s.Annotations))
		}
	}
	for _, o := range result.Changed {
		lines = append(lines, "", strings.TrimPrefix(fmt.Sprintf("%T ", o), "*v1.")+keyOf(o))
		switch o := o.(type) {
		case *gatewayv1.GatewayClass:
			lines = append(lines, texted(o.Status.Conditions)...)
		case *gatewayv1.Gateway:
			for _, a := range o.Status.Addresses {
				lines = append(lines, "  "+a.Value)
			}
			lines = append(lines, texted(o.Status.Conditions)...)
			for _, l := range o.Status.Listeners {
				lines = append(lines, fmt.Sprintf("  %s: %d kinds, %d routes", l.Name, len(l.SupportedKinds), l.AttachedRoutes))
				lines = append(lines, texted(l.Conditions)...)
			}
		case *gatewayv1.ListenerSet:
			lines = append(lines, texted(o.Status.Conditions)...)
			for _, l := range o.Status.Listeners {
				lines = append(lines, fmt.Sprintf("  %s: %d kinds, %d routes", l.Name, len(l.SupportedKinds), l.AttachedRoutes))
				lines = append(lines, texted(l.Conditions)...)
			}
		case *gatewayv1.HTTPRoute:
			lines = append(lines, parents(o.Status.RouteStatus)...)
		case *gatewayv1.TLSRoute:
			lines = append(lines, parents(o.Status.RouteStatus)...)
		case *gatewayv1.GRPCRoute:
			lines = append(lines, parents(o.Status.RouteStatus)...)
		case *gatewayv1.BackendTLSPolicy:
			for _, a := range o.Status.Ancestors {
				lines = append(lines, "  "+string(a.AncestorRef.Name))
				lines = append(lines, texted(a.Conditions)...)
			}
		}
	}
	return []byte(strings.TrimSpace(strings.Join(lines, "\n")) + "\n")
}

func parents(status gatewayv1.RouteStatus) []string {
	var lines []string
	for _, p := range status.Parents {
		lines = append(lines, fmt.Sprintf("  %s %s", p.ParentRef.Name, ptr.Deref(p.ParentRef.SectionName, "")))
		lines = append(lines, texted(p.Conditions)...)
	}
	return lines
}

func texted(conditions []metav1.Condition) []string {
	var lines []string
	for _, c := range conditions {
		lines = append(lines, "    "+strings.TrimSpace(fmt.Sprintf("%s %s %s %s", c.Status, c.Type, c.Reason, c.Message)))
	}
	return lines
}

// The golden files contain the documents, Services and conditions for the objects in testdata.
func TestCompile(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no files: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		result, err := Compile(load(t, text))
		if err != nil {
			t.Fatal(err)
		}
		golden.Check(t, strings.TrimSuffix(filepath.Base(file), ".yaml")+".golden", describe(t, result))
	}
}

// Without changes, nothing is written: the result of a second pass is the same, and no status
// changes.
func TestStatusesAreStable(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/site.yaml")
	if err != nil {
		t.Fatal(err)
	}
	state := load(t, text)
	result, err := Compile(state)
	if err != nil {
		t.Fatal(err)
	}
	replace(state.Classes, result.Changed)
	replace(state.Gateways, result.Changed)
	replace(state.HTTPRoutes, result.Changed)
	if again, err := Compile(state); err != nil || len(again.Changed) > 0 {
		t.Fatalf("a second pass changes %d objects, %v:\n%s", len(again.Changed), err, describe(t, again))
	}
}

// replace replaces objects by those with the same type and name in the list.
func replace[T metav1.Object](objects []T, by []metav1.Object) {
	for i, o := range objects {
		for _, n := range by {
			if updated, ok := n.(T); ok && keyOf(updated) == keyOf(o) {
				objects[i] = updated
			}
		}
	}
}
