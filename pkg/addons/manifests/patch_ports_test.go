package manifests

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestPatchChangesThePortWithItsName(t *testing.T) {
	t.Parallel()
	for patch, want := range map[string]string{
		"{name: http, port: 8080}":                                 "http 8080 80 TCP, http3 443 443 UDP, https 443 443 TCP",
		"{name: https, port: 8443}, {name: http3, port: 8443}":     "http 80 80 TCP, http3 8443 443 UDP, https 8443 443 TCP",
		"{name: http3, port: 443, targetPort: null}":               "http 80 80 TCP, http3 443 <nil> UDP, https 443 443 TCP",
		"{name: web, port: 80}, {name: https, port: 8443}":         "http3 443 443 UDP, https 8443 443 TCP, web 80 80 TCP",
		"{port: 443, $patch: delete}, {name: https, port: 443}":    "http 80 80 TCP, https 443 <nil> <nil>",
		"{$patch: replace}, {name: http, port: 81, protocol: TCP}": "http 81 <nil> TCP",
	} {
		o, _ := appliedObject(t, "gateway.yaml", "Service", "{apiVersion: v1, kind: Service, metadata: {name: gateway}, spec: {ports: ["+patch+"]}}")
		ports, _, _ := unstructured.NestedSlice(o.Object, "spec", "ports")
		var got []string
		for _, item := range ports {
			port := item.(map[string]any)
			got = append(got, fmt.Sprintf("%v %v %v %v", port["name"], port["port"], port["targetPort"], port["protocol"]))
		}
		slices.Sort(got)
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: got %q, want %s", patch, got, want)
		}
	}
}

func TestPatchChangesThePortOfAContainer(t *testing.T) {
	t.Parallel()
	o, _ := appliedObject(t, "coredns.yaml", "Deployment", `
apiVersion: apps/v1
kind: Deployment
metadata: {name: coredns}
spec: {template: {spec: {containers: [{name: coredns, ports: [{name: metrics, containerPort: 9154}]}]}}}`)
	if got := fmt.Sprint(containers(o)["coredns"]["ports"]); !strings.Contains(got, "9154") || strings.Contains(got, "9153") {
		t.Errorf("the ports are %s", got)
	}
}
