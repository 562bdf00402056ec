//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// guardedPod is a target of the network policies. Its readiness probes must work with every policy.
const guardedPod = `
apiVersion: v1
kind: Pod
metadata: {name: guarded-%[1]s, namespace: guarded, labels: {guarded: "yes", host: %[1]s}}
spec:
  nodeName: %[1]s
  terminationGracePeriodSeconds: 1
  containers:
  - name: web
    image: ` + scenario.WebImage + `
    imagePullPolicy: Never
    ports: [{name: http, containerPort: 8080}]
    readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1, failureThreshold: 1}
  - {name: second, image: ` + scenario.WebImage + `, imagePullPolicy: Never, args: [serve, "9090"]}
`

const guardedService = `
apiVersion: v1
kind: Service
metadata: {name: guarded, namespace: guarded}
spec:
  selector: {guarded: "yes"}
  ports: [{port: 80, targetPort: http}]
`

// networkPolicy is the only NetworkPolicy in the namespace guarded. Each step replaces it.
const networkPolicy = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: tried, namespace: guarded}
spec: %s
`

// checkNetworkPolicies connects clients and targets on both nodes with different policies.
func checkNetworkPolicies(t *testing.T, s, agent *scenario.Server, clients string) {
	s.MakeNamespace(t, "guarded") // this function also tests its deletion
	address := map[string]string{}
	for _, h := range []*scenario.Server{s, agent} {
		s.Apply(t, fmt.Sprintf(guardedPod, h.Name))
	}
	s.Apply(t, guardedService)
	for _, h := range []*scenario.Server{s, agent} {
		address["guarded-"+h.Name] = s.AwaitPod(t, "guarded", "host="+h.Name, scenario.PodUp).Status.PodIP
		address["on-"+h.Name] = s.AwaitPod(t, clients, "host="+h.Name, scenario.PodUp).Status.PodIP
	}
	reaches := func(ctx context.Context, namespace, pod, url string) error {
		out, err := s.Kubectl(ctx, "-n", namespace, "exec", pod, "-c", "web", "--", "web", "get", url)
		if err == nil && !strings.HasPrefix(out, "hello from ") {
			return fmt.Errorf("got %q", out)
		}
		return err
	}
	// expect waits until exactly the allowed clients can connect to the port of both targets.
	expect := func(t *testing.T, port int, allowed ...string) {
		t.Helper()
		for _, client := range []string{"on-" + s.Name, "on-" + agent.Name} {
			for _, target := range []string{"guarded-" + s.Name, "guarded-" + agent.Name} {
				wanted := strings.Contains(strings.Join(allowed, " "), client)
				hosts.Eventually(t, scenario.Soon, fmt.Sprintf("%s → %s:%d is %v", client, target, port, wanted), func(ctx context.Context) error {
					err := reaches(ctx, clients, client, fmt.Sprintf("http://%s:%d/", address[target], port))
					if wanted || err != nil && ctx.Err() == nil {
						if !wanted {
							return nil
						}
						return err
					}
					return errors.New("it is reachable")
				})
			}
		}
	}
	both := []string{"on-" + s.Name, "on-" + agent.Name}
	expect(t, 8080, both...)
	for _, step := range []struct {
		name, spec string
		port       int
		allowed    []string
	}{
		{"deny all", `{podSelector: {}}`, 8080, nil},
		{"pod of another namespace, named port", fmt.Sprintf(`{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %s}}, podSelector: {matchLabels: {host: %s}}}], ports: [{port: http}]}]}`, clients, agent.Name), 8080, both[1:]},
		{"other port", fmt.Sprintf(`{podSelector: {}, ingress: [{from: [{namespaceSelector: {}, podSelector: {matchLabels: {host: %s}}}], ports: [{port: http}]}]}`, agent.Name), 9090, nil},
		{"CIDR with an exception", fmt.Sprintf(`{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.42.0.0/16, except: [%s/32]}}]}]}`, address[both[1]]), 8080, both[:1]},
		{"port range", `{podSelector: {}, ingress: [{ports: [{port: 9000, endPort: 9100}]}]}`, 9090, both},
		{"outside the port range", `{podSelector: {}, ingress: [{ports: [{port: 9000, endPort: 9100}]}]}`, 8080, nil},
		{"allow all", `{podSelector: {}, ingress: [{}]}`, 8080, both},
	} {
		t.Run(step.name, func(t *testing.T) {
			s.Apply(t, fmt.Sprintf(networkPolicy, step.spec))
			expect(t, step.port, step.allowed...)
		})
	}
	t.Run("Service", func(t *testing.T) {
		s.Apply(t, fmt.Sprintf(networkPolicy, fmt.Sprintf(`{podSelector: {}, ingress: [{from: [{namespaceSelector: {}, podSelector: {matchLabels: {host: %s}}}]}]}`, s.Name)))
		expect(t, 8080, both[:1]...)
		hosts.Eventually(t, scenario.Soon, "the allowed client reaches the Service", func(ctx context.Context) error {
			return reaches(ctx, clients, both[0], "http://guarded.guarded/")
		})
		if err := reaches(t.Context(), clients, both[1], "http://guarded.guarded/"); err == nil {
			t.Error("a client that the policy does not allow reaches the Service")
		}
	})
	t.Run("egress", func(t *testing.T) {
		s.Apply(t, fmt.Sprintf(networkPolicy, fmt.Sprintf(`{podSelector: {}, policyTypes: [Egress], egress: [{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %s}}, podSelector: {matchLabels: {host: %s}}}], ports: [{port: 8080}]}, {ports: [{port: 53, protocol: UDP}]}]}`, clients, s.Name)))
		for _, from := range []string{"guarded-" + s.Name, "guarded-" + agent.Name} {
			hosts.Eventually(t, scenario.Soon, from+" reaches only the allowed pod", func(ctx context.Context) error {
				if err := reaches(ctx, "guarded", from, "http://"+both[0]+"."+clients+"/"); err != nil {
					return err
				}
				if err := reaches(ctx, "guarded", from, "http://"+both[1]+"."+clients+"/"); err == nil {
					return errors.New("it reaches " + both[1])
				}
				return nil
			})
		}
		expect(t, 8080, both...) // ingress is not affected
	})
	t.Run("policies apply before containers start", func(t *testing.T) { checkNoEgressAtStart(t, s, agent, address[both[0]]) })
	t.Run("probes work with all traffic denied", func(t *testing.T) {
		s.Apply(t, fmt.Sprintf(networkPolicy, `{podSelector: {}, policyTypes: [Ingress, Egress]}`))
		expect(t, 8080)
		for _, h := range []*scenario.Server{s, agent} {
			pod := s.AwaitPod(t, "guarded", "guarded=yes,host="+h.Name, scenario.Soon)
			if restarts := pod.Status.ContainerStatuses[0].RestartCount; restarts != 0 {
				t.Errorf("%s was restarted %d times", pod.Name, restarts)
			}
		}
	})
	t.Run("removed rules are restored", func(t *testing.T) {
		for _, h := range []*scenario.Server{s, agent} {
			h.MustShell(t, "nft delete table inet kelp_policy")
		}
		expect(t, 8080)
	})
	t.Run("policies apply while kelp restarts", func(t *testing.T) {
		agent.MustStopKelp(t)
		if err := reaches(t.Context(), clients, both[0], "http://"+address["guarded-"+agent.Name]+":8080/"); err == nil {
			t.Error("the pod is reachable while kelp is stopped")
		}
		agent.MustStartKelp(t)
		s.AwaitNode(t, agent.Name, scenario.Joined)
		expect(t, 8080)
	})
	s.MustKubectl(t, "delete", "namespace", "guarded", "--wait=false")
	for _, h := range []*scenario.Server{s, agent} {
		h.AwaitPolicyTable(t, false)
	}
}

// egressPod tries to connect to an address from its start on, for at least two seconds.
const egressPod = `
apiVersion: v1
kind: Pod
metadata: {name: eager-%[1]s-%[2]d, namespace: guarded, labels: {eager: "%[1]s-%[2]d"}}
spec:
  nodeName: %[1]s
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  containers:
  - name: web
    image: ` + scenario.WebImage + `
    imagePullPolicy: Never
    command: [sh, -c, "for i in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do if web get http://%[3]s:8080/; then echo OUT; fi; sleep 0.1; done; echo done"]
`

// checkNoEgressAtStart starts pods that must not open connections, also not before the API server
// knows their addresses.
func checkNoEgressAtStart(t *testing.T, s, agent *scenario.Server, target string) {
	s.Apply(t, fmt.Sprintf(networkPolicy, `{podSelector: {}, policyTypes: [Egress]}`))
	for i := range 3 {
		for _, h := range []*scenario.Server{s, agent} {
			s.Apply(t, fmt.Sprintf(egressPod, h.Name, i, target))
		}
	}
	for i := range 3 {
		for _, h := range []*scenario.Server{s, agent} {
			name := fmt.Sprintf("eager-%s-%d", h.Name, i)
			hosts.Eventually(t, 2*scenario.PodUp, name+" is done", func(ctx context.Context) error {
				out, err := s.Kubectl(ctx, "-n", "guarded", "get", "pod", name, "-o", "jsonpath={.status.phase}")
				if err == nil && out != string(corev1.PodSucceeded) {
					return errors.New("its phase is " + out)
				}
				return err
			})
			if out := s.MustKubectl(t, "-n", "guarded", "logs", name); strings.Contains(out, "OUT") || !strings.Contains(out, "done") {
				t.Errorf("%s could connect, or did not try: %s", name, out)
			}
		}
	}
}
