package gatewayapi

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnnotationsRequestTheAddressOfAGateway(t *testing.T) {
	t.Parallel()
	const cluster = `# addresses: 198.51.100.0/30
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: kelp}
spec: {controllerName: kelp.io/gateway}
---
apiVersion: v1
kind: Service
metadata: {name: gateway, namespace: kelp-gateway}
spec: {type: LoadBalancer, ports: [{name: http, port: 80}]}
status: {loadBalancer: {ingress: [{ip: 192.0.2.10}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: internal, namespace: shop}
spec: {gatewayClassName: kelp, infrastructure: {annotations: {%s}}, listeners: [{name: http, port: 80, protocol: HTTP}]}
status: {addresses: [%s]}`
	for _, c := range []struct{ annotation, status, want string }{
		{"lbipam.cilium.io/ips: 203.0.113.1", "", "AddressNotUsable"},
		{"lbipam.cilium.io/ips: 203.0.113.1", "{value: 203.0.113.1}", "AddressNotUsable"},
		{"lbipam.cilium.io/ips: 203.0.113.1", "{value: 192.0.2.10}", "True Programmed"},
		{"metallb.io/loadBalancerIPs: '198.51.100.2, 2001:db8::1'", "{value: 192.0.2.10}", " 198.51.100.2map["},
	} {
		result, err := Compile(load(t, fmt.Appendf(nil, cluster, c.annotation, c.status)))
		if got := string(describe(t, result)); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %v\n%s", c, err, got)
		}
	}
}
