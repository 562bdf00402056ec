//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The floating addresses of the cluster in TestChaos.
const (
	chaosAPI, chaosSite = "10.88.0.7", "10.88.0.8"
	chaosFrontAddress   = "10.88.0.9"
	withChaosAddresses  = "api: {virtualAddress: " + chaosAPI + "}\nnetwork: {loadBalancerAddresses: [" + chaosSite + ", " + chaosFrontAddress + "]}\n"
)

// chaosService is a Service with a floating address, which any node can have.
const chaosService = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: site, namespace: keep}
spec:
  selector: {matchLabels: {app: site}}
  template:
    metadata: {labels: {app: site}}
    spec: {containers: [{name: web, image: "` + scenario.WebImage + `", imagePullPolicy: Never}]}
---
apiVersion: v1
kind: Service
metadata: {name: site, namespace: keep}
spec: {type: LoadBalancer, loadBalancerIP: ` + chaosSite + `, externalTrafficPolicy: Local, selector: {app: site}, ports: [{port: 80, targetPort: 8080}]}
`

// checkFloating checks that the floating addresses work, and that one machine has each.
func (c *chaos) checkFloating(t *testing.T) {
	t.Helper()
	scenario.AwaitPage(t, 4*scenario.Soon, scenario.Env.Lab.Dial, "http://"+chaosSite+"/")
	hosts.Eventually(t, 4*scenario.Soon, "the API responds at its virtual address", func(ctx context.Context) error {
		_, err := c.agent.Run(ctx, "curl", "-sSfk", "--max-time", "5", "https://"+chaosAPI+":6443/ping")
		return err
	})
	scenario.AwaitResponder(t, c.agent, chaosAPI, c.running()...)
	hosts.Eventually(t, 2*scenario.Soon, "one machine has the address of the Service", func(context.Context) error {
		var holders []string
		for _, s := range slices.Concat(c.servers, c.spare, []*scenario.Server{c.agent}) {
			if s.MustShell(t, "ip -o address show to "+chaosSite) != "" {
				holders = append(holders, s.Name)
			}
		}
		if len(holders) != 1 {
			return fmt.Errorf("the holders are %v", holders)
		}
		return nil
	})
}
