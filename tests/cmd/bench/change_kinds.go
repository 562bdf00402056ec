package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/pki"
)

// changeKind is a kind of change whose cost must not depend on the number of objects.
type changeKind struct {
	name     string
	fewer    int    // by this factor than Ingresses
	config   string // of the server
	inPods   bool   // the gateway pod takes part
	modifies bool   // a change writes the first object again, instead of another one
	// put creates or changes the object with a number, and works returns nil when kelp is done with it.
	put   func(ctx context.Context, m *subject, i int, content string) error
	works func(ctx context.Context, m *subject, i int) error
}

// The collections of objects in the API, and a subnet that only the measured server has.
const (
	core      = "/api/v1/namespaces/default/"
	ingresses = "/apis/networking.k8s.io/v1/namespaces/default/ingresses"
	gateways  = "/apis/gateway.networking.k8s.io/v1/namespaces/default/"
	ownSubnet = "10.89.0.1/22"
	ownPool   = "10.89.2.0/23"
)

var changeKinds = []changeKind{
	{name: "one more Ingress", fewer: 1, inPods: true, put: writeIngress, works: hasCertificate},
	{name: "one more Ingress with its own certificate", fewer: 1, inPods: true, put: writeTLSIngress, works: contains(ingresses, `"ip":`)},
	{name: "one more HTTPRoute", fewer: 1, inPods: true, put: writeRoute, works: contains(gateways+"httproutes", `"reason":"Accepted"`)},
	{name: "one changed manifest", fewer: 4, modifies: true, put: writeManifest, works: isApplied},
	{name: "one more LoadBalancer Service", fewer: 10, put: writeBalancer, works: contains(core+"services", `"ip":`)},
	{name: "one more floating address", fewer: 10, config: "network: {loadBalancerAddresses: [" + ownPool + "]}\n", put: writeFloating, works: isAssigned},
	{name: "one more local volume", fewer: 10, put: writeClaim, works: contains(core+"persistentvolumeclaims", `"phase":"Bound"`)},
}

func nameOf(i int) string { return fmt.Sprint("site-", i) }

// apply applies an object. Its text lacks the metadata, unless it has annotations.
func (m *subject) apply(ctx context.Context, collection, name, text string) error {
	if !strings.Contains(text, "metadata:") {
		text += ", metadata: {name: " + name + "}"
	}
	request := m.client.CoreV1().RESTClient().Patch(types.ApplyPatchType).AbsPath(collection, name).Param("fieldManager", "bench")
	if err := request.Body([]byte("{" + text + "}")).Do(ctx).Error(); err != nil {
		return fmt.Errorf("apply %s/%s: %w", collection, name, err)
	}
	return nil
}

// has returns nil if the JSON of an object contains a text.
func (m *subject) has(ctx context.Context, path, want string) error {
	text, err := m.client.CoreV1().RESTClient().Get().AbsPath(path).SetHeader("Accept", "application/json").DoRaw(ctx)
	if err == nil && !strings.Contains(string(text), want) {
		err = fmt.Errorf("%s does not contain %s", path, want)
	}
	return err
}

func contains(collection, want string) func(context.Context, *subject, int) error {
	return func(ctx context.Context, m *subject, i int) error { return m.has(ctx, collection+"/"+nameOf(i), want) }
}

// writeBackend creates the Service of all sites, before the first one.
func (m *subject) writeBackend(ctx context.Context, i int) error {
	if i > 0 {
		return nil
	}
	return m.apply(ctx, core+"services", "web", "apiVersion: v1, kind: Service, spec: {ports: [{port: 80}]}")
}

func (m *subject) applyIngress(ctx context.Context, i int, tls string) error {
	const text = `apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {tls: [%s], rules: [{host: %s.example,
		http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}`
	return errors.Join(m.writeBackend(ctx, i), m.apply(ctx, ingresses, nameOf(i), fmt.Sprintf(text, tls, nameOf(i))))
}

func writeIngress(ctx context.Context, m *subject, i int, _ string) error {
	return m.applyIngress(ctx, i, "")
}

func hasCertificate(ctx context.Context, m *subject, i int) error {
	secret := documents.NameOf(names.GatewayCertificates, routing.KindAutomaticCertificate, nameOf(i)+".example")
	return m.has(ctx, "/api/v1/namespaces/"+routing.Namespace+"/secrets/"+secret, "tls.crt")
}

func writeTLSIngress(ctx context.Context, m *subject, i int, _ string) error {
	ca, err := pki.NewCA("bench", time.Now())
	if err != nil {
		return err
	}
	pair, err := ca.IssueServing(time.Now(), 24*time.Hour, nameOf(i)+".example")
	if err != nil {
		return err
	}
	encode := base64.StdEncoding.EncodeToString
	secret := fmt.Sprintf("apiVersion: v1, kind: Secret, type: kubernetes.io/tls, data: {tls.crt: %q, tls.key: %q}", encode(pair.Cert), encode(pair.Key))
	return errors.Join(m.apply(ctx, core+"secrets", nameOf(i), secret), m.applyIngress(ctx, i, fmt.Sprintf("{hosts: [%s.example], secretName: %[1]s}", nameOf(i))))
}

func writeRoute(ctx context.Context, m *subject, i int, _ string) error {
	const gateway = "apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, spec: {gatewayClassName: kelp, listeners: [{name: http, port: 80, protocol: HTTP}]}"
	const route = "apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, spec: {parentRefs: [{name: web}], hostnames: [%s.example], rules: [{backendRefs: [{name: web, port: 80}]}]}"
	if i == 0 {
		if _, err := since(ctx, time.Now(), "the Gateway API is installed", func(ctx context.Context) error {
			return errors.Join(m.has(ctx, gateways+"httproutes", "items"), m.apply(ctx, gateways+"gateways", "web", gateway))
		}); err != nil {
			return err
		}
	}
	return errors.Join(m.writeBackend(ctx, i), m.apply(ctx, gateways+"httproutes", nameOf(i), fmt.Sprintf(route, nameOf(i))))
}

func writeManifest(ctx context.Context, m *subject, i int, content string) error {
	var text strings.Builder
	for n := range 4 {
		fmt.Fprintf(&text, "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: %s-%d}, data: {content: %q}}\n", nameOf(i), n, content)
	}
	return m.host.WriteFile(ctx, "/var/lib/kelp/server/manifests/"+nameOf(i)+".yaml", text.String())
}

func isApplied(ctx context.Context, m *subject, i int) error {
	return m.has(ctx, "/apis/kelp.io/v1/namespaces/kube-system/addons/"+nameOf(i)+"."+m.host.Name, `"state":"Applied"`)
}

func writeBalancer(ctx context.Context, m *subject, i int, _ string) error {
	return m.apply(ctx, core+"services", nameOf(i), fmt.Sprintf("apiVersion: v1, kind: Service, spec: {type: LoadBalancer, ports: [{port: %d}]}", 8000+i))
}

func poolAddress(i int) netip.Addr {
	a := netip.MustParsePrefix(ownPool).Addr()
	for range i {
		a = a.Next()
	}
	return a
}

func writeFloating(ctx context.Context, m *subject, i int, _ string) error {
	if i == 0 {
		if _, err := m.host.Shell(ctx, fmt.Sprintf("ip address add %s dev $(ip -o address show to %s | awk '{print $2}')", ownSubnet, m.host.Address)); err != nil {
			return err
		}
	}
	return m.apply(ctx, core+"services", nameOf(i), fmt.Sprintf("apiVersion: v1, kind: Service, spec: {type: LoadBalancer, loadBalancerIP: %s, ports: [{port: 80}]}", poolAddress(i)))
}

func isAssigned(ctx context.Context, m *subject, i int) error {
	_, err := m.host.Shell(ctx, fmt.Sprintf("ip -o address show to %s | grep -q .", poolAddress(i)))
	return err
}

// writeClaim creates a claim for which the scheduler has already selected the node, so it needs no pod.
func writeClaim(ctx context.Context, m *subject, i int, _ string) error {
	const text = `apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s, annotations: {volume.kubernetes.io/selected-node: %s}},
		spec: {storageClassName: local-path, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}`
	return m.apply(ctx, core+"persistentvolumeclaims", nameOf(i), fmt.Sprintf(text, nameOf(i), m.host.Name))
}
