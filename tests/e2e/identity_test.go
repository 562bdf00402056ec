//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// credentials returns all client certificates and pod tokens on a machine, as arguments of curl.
func credentials(t *testing.T, s *scenario.Server) map[string]string {
	t.Helper()
	found := map[string]string{}
	for key := range strings.Lines(s.MustShell(t, "find /etc/kelp "+scenario.DataDir+" -name '*.key'")) {
		name, _ := strings.CutSuffix(strings.TrimSpace(key), ".key")
		found[path.Base(name)] = fmt.Sprintf("--cert %s.crt --key %[1]s.key", name)
	}
	for token := range strings.Lines(s.MustShell(t, "find /var/lib/kubelet/pods -name token -type f")) {
		token = strings.TrimSpace(token)
		found[token] = `-H "Authorization: Bearer $(cat '` + token + `')"`
	}
	return found
}

// checkAgentCannotChangeOtherNodes tries to change objects of another node with each credential of
// an agent.
func checkAgentCannotChangeOtherNodes(t *testing.T, s, agent *scenario.Server) {
	// The kubelet creates events about its node.
	var events []string
	hosts.Eventually(t, scenario.Soon, "an event about the other node", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "default", "get", "events", "-o", "jsonpath={.items[*].metadata.name}", "--field-selector=involvedObject.kind=Node,involvedObject.name="+s.Name)
		if events = strings.Fields(out); err == nil && len(events) == 0 {
			err = errors.New("there is none")
		}
		return err
	})
	label := `{"metadata":{"labels":{"example.test/stolen":"1"}}}`
	credentials := credentials(t, agent)
	send := func(credential, method, url, body string) string {
		// The API server may close the connection after its response, which curl reports as an
		// error.
		return agent.MustShell(t, fmt.Sprintf("curl -sk --max-time 60 -o /dev/null -w '%%{http_code}' -X %s %s -H 'Content-Type: application/%s' -d '%s' https://%s:6443%s || true",
			method, credential, map[string]string{"PATCH": "merge-patch+json", "POST": "json"}[method], body, s.Address, url))
	}
	if got := send(credentials["kubelet"], "PATCH", "/api/v1/nodes/"+agent.Name, label); got != "200" {
		t.Fatalf("the kubelet cannot change its own Node (status %s), so the other results prove nothing", got)
	}
	node, lease := "/api/v1/nodes/"+s.Name, "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/"+s.Name
	for name, credential := range credentials {
		for _, c := range []struct{ method, url, body string }{
			{"PATCH", node, label},
			{"PATCH", node, `{"spec":{"taints":[{"key":"example.test/stolen","effect":"NoExecute"}]}}`},
			{"PATCH", node + "/status", `{"status":{"phase":"Running"}}`},
			{"PATCH", lease, `{"spec":{"holderIdentity":"` + agent.Name + `"}}`},
			{"PATCH", "/apis/storage.k8s.io/v1/csinodes/" + s.Name, label},
			{"PATCH", "/api/v1/namespaces/default/events/" + events[0], `{"message":"stolen"}`},
			{"POST", "/api/v1/namespaces/default/events", `{"metadata":{"name":"stolen"},"involvedObject":{"kind":"Node","name":"` + s.Name + `"}}`},
		} {
			// The status is 401 for certificates that are no client certificates.
			if got := send(credential, c.method, c.url, c.body); got != "401" && got != "403" {
				t.Errorf("%s %s with %s of %s returned status %s, want 401 or 403", c.method, c.url, name, agent.Name, got)
			}
		}
	}
	for _, restricted := range []string{"node-role.kubernetes.io/control-plane=", "node-restriction.kubernetes.io/stolen=1"} {
		if got := send(credentials["kubelet"], "POST", "/v1-kelp/labels", `{"labels":["`+restricted+`"]}`); got != "400" {
			t.Errorf("a request of %s for the label %s returned status %s, want 400", agent.Name, restricted, got)
		}
	}
	if out := agent.MustShell(t, "for f in $(find "+scenario.DataDir+" -name '*.key'); do openssl x509 -noout -subject -purpose -in ${f%.key}.crt; done | grep -B2 'SSL client : Yes' | grep subject"); !strings.Contains(out, "system:node:"+agent.Name) || strings.Contains(out, "\n") {
		t.Errorf("%s has client certificates for %q, want only one for its node", agent.Name, out)
	}
}

// checkAgentCannotClaimAddresses tries to report addresses of another node, to get its traffic.
func checkAgentCannotClaimAddresses(t *testing.T, s, agent *scenario.Server) {
	kubelet := credentials(t, agent)["kubelet"]
	own := "/api/v1/nodes/" + agent.Name
	for _, c := range []struct{ url, body string }{
		{own, `{"metadata":{"annotations":{"flannel.alpha.coreos.com/public-ip":"` + s.Address + `"}}}`},
		{own, `{"spec":{"providerID":"cloud://` + s.Name + `"}}`},
		{own + "/status", `{"status":{"addresses":[{"type":"InternalIP","address":"` + s.Address + `"}]}}`},
		{own + "/status", `{"status":{"addresses":[{"type":"Hostname","address":"` + s.Name + `"}]}}`},
	} {
		got := agent.MustShell(t, "curl -sk --max-time 60 -o /dev/null -w '%{http_code}' -X PATCH "+kubelet+" -H 'Content-Type: application/merge-patch+json' -d '"+c.body+"' https://"+s.Address+":6443"+c.url+" || true")
		if got != "403" {
			t.Errorf("PATCH %s with %s returned status %s, want 403", c.url, c.body, got)
		}
	}
}

// checkAgentGetsNoAPICertificate requests certificates for a name and an address in api.tlsSANs
// with an agent token. With certificates for another name, it then tries to claim the pod CIDR of
// the server.
func checkAgentGetsNoAPICertificate(t *testing.T, s, agent *scenario.Server, name, address string) {
	token := s.MustShell(t, hosts.KelpPath+" token create --role=agent")
	agent.MustShell(t, "mkdir -p /root/evil")
	request := func(node, ip string) (response struct {
		Error        string
		Certificates map[string]string
	}) {
		requests := map[string]string{}
		for _, certificate := range []string{"kubelet", "kubelet-serving"} {
			requests[certificate] = agent.MustShell(t, "openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj / -keyout /root/evil/"+certificate+".key 2>/dev/null")
		}
		body, err := json.Marshal(map[string]any{"name": node, "ips": []string{ip}, "requests": requests})
		if err != nil {
			t.Fatal(err)
		}
		agent.MustWriteFile(t, "/root/evil/body", string(body))
		agent.MustWriteFile(t, "/root/evil/header", "Authorization: Bearer "+token+"\n")
		out := agent.MustShell(t, "curl -sk --max-time 60 -H @/root/evil/header -d @/root/evil/body https://"+s.Address+":6443/v1-kelp/node")
		if err := json.Unmarshal([]byte(out), &response); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return response
	}
	const unused = "198.51.100.77"
	for node, ip := range map[string]string{name: unused, "evil": address} {
		if got := request(node, ip); !strings.Contains(got.Error, "of the API server on") || len(got.Certificates) > 0 {
			t.Errorf("the request for node %s at %s returned %+v", node, ip, got)
		}
	}
	got := request("evil", unused)
	if len(got.Certificates) != 2 {
		t.Fatalf("the request for another name returned %+v, want two certificates", got)
	}
	for certificate, text := range got.Certificates {
		agent.MustWriteFile(t, "/root/evil/"+certificate, text)
	}
	verify := func(ca, file string) bool {
		r, err := agent.Exec(t.Context(), "", "openssl", "verify", "-CAfile", scenario.DataDir+"/server/tls/"+ca+".crt", "-untrusted", file, file)
		if err != nil {
			t.Fatal(err)
		}
		return r.Code == 0
	}
	agent.MustShell(t, "openssl s_client -connect "+s.Address+":6443 </dev/null 2>/dev/null | openssl x509 >/root/evil/apiserver")
	if !verify("server-ca", "/root/evil/apiserver") || !verify("kubelet-ca", "/root/evil/kubelet-serving") {
		t.Error("the CAs do not verify their own certificates, so the other results prove nothing")
	}
	for _, file := range []string{"/root/evil/kubelet", "/root/evil/kubelet-serving", scenario.DataDir + "/agent/tls/kubelet.crt", scenario.DataDir + "/agent/tls/kubelet-serving.crt"} {
		if verify("server-ca", file) {
			t.Errorf("the CA of the API server signed %s, which an agent has", file)
		}
	}
	// If the server accepted it, other nodes would send traffic for its pods to this node.
	pods, _, _ := strings.Cut(s.MustKubectl(t, "get", "node", s.Name, "-o", "jsonpath={.spec.podCIDR}"), "/")
	agent.MustWriteFile(t, "/root/evil/node", `{"apiVersion":"v1","kind":"Node","metadata":{"name":"evil"},"spec":{"podCIDR":"`+pods+`/25","podCIDRs":["`+pods+`/25"]}}`)
	if out := agent.MustShell(t, "curl -sk --max-time 60 --cert /root/evil/kubelet --key /root/evil/kubelet.key -H 'Content-Type: application/json' -d @/root/evil/node https://"+s.Address+":6443/api/v1/nodes"); !strings.Contains(out, "was not assigned to node evil") {
		t.Errorf("creating a node with the pod CIDR of another one returned %s", out)
	}
	agent.MustShell(t, "rm -r /root/evil")
}

// checkEviction evicts a running agent. Its certificate is no longer accepted, and it joins again
// with a token.
func checkEviction(t *testing.T, s, guest *scenario.Server) {
	const certificate = "--cert " + scenario.DataDir + "/agent/tls/kubelet.crt --key " + scenario.DataDir + "/agent/tls/kubelet.key"
	get := func(path string) string {
		return guest.MustShell(t, "curl -sk --max-time 60 -o /dev/null -w '%{http_code}' "+certificate+" https://"+s.Address+":6443"+path+" || true")
	}
	own := "/api/v1/nodes/" + guest.Name
	if got := get(own); got != "200" {
		t.Fatalf("before the eviction, GET %s returned status %s", own, got)
	}
	guest.MustShell(t, "systemd-run --unit=watching curl -sk "+certificate+" 'https://"+s.Address+":6443/api/v1/nodes?watch=1&fieldSelector=metadata.name="+guest.Name+"'")
	if out := s.MustShell(t, hosts.KelpPath+" node evict "+guest.Name); !strings.Contains(out, "kelp token delete ") {
		t.Errorf("kelp node evict printed %q", out)
	}
	for _, path := range []string{own, "/v1-kelp/cluster", "/v1-kelp/tunnel"} {
		if got := get(path); got != "401" {
			t.Errorf("after the eviction, GET %s returned status %s, want 401", path, got)
		}
	}
	hosts.Eventually(t, scenario.Soon, "the API server closes the watch", func(ctx context.Context) error {
		if r, err := guest.Exec(ctx, "", "systemctl", "is-active", "watching"); err != nil || r.Code == 0 {
			return errors.Join(errors.New("it is still open"), err)
		}
		return nil
	})
	if nodes := s.MustKubectl(t, "get", "nodes", "-o", "name"); strings.Contains(nodes, "node/"+guest.Name) {
		t.Errorf("after the eviction, the nodes are %s", nodes)
	}
	guest.MustStopKelp(t)
	guest.MustWriteFile(t, "/etc/kelp/config.yaml", scenario.AgentConfig(s, s.AgentToken(t)))
	guest.MustStartKelp(t)
	s.AwaitNode(t, guest.Name, scenario.Joined)
}
