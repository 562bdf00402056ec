//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/gateway/certificates/dns01/dnstest"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// No name of these sites has an address, so the ACME server cannot reach them.
func TestHTTPSWithDNS01(t *testing.T) {
	scenario.NeedHosts(t, 2)
	const app, nas = "app.example.com", "nas.lan.example.com"
	acme := bootACMEServer(t)
	for name, text := range dnstest.Files("/etc/db", acme.Address, 53, map[string]string{"example.com": "_acme-challenge TXT theirs"}) {
		acme.MustWriteFile(t, "/etc/db/"+name, text)
	}
	acme.MustShell(t, "cp /usr/sbin/named /etc/db; systemd-run -q --unit=dns /etc/db/named -g -c /etc/db/named.conf")
	acme.run(t, "-dnsserver "+acme.Address+":53")

	s := scenario.OwnServer(t, scenario.SpecNamed("dns01"), scenario.WithGateway)
	s.MustShell(t, "mkdir -p /etc/kelp/config.yaml.d; rm -f /etc/resolv.conf; echo nameserver "+acme.Address+" >/etc/resolv.conf")
	s.MustWriteFile(t, "/etc/kelp/acme.crt", acme.MustShell(t, "cat /etc/db/ca.crt")+"\n")
	s.MustWriteFile(t, "/etc/kelp/config.yaml.d/50-acme.yaml", fmt.Sprintf("gateway: {acme: {email: admin@example.com, server: 'https://%s:14000/dir', caFile: /etc/kelp/acme.crt}}\n", acme.Address))
	s.MustWriteFile(t, "/root/secret", dnstest.Secret+"\n")
	s.MustStartKelp(t)
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "websites", "ClusterIP", 80)+"---"+fmt.Sprintf(httpsSite, app)+"  tls: [{hosts: ['*.example.com']}]\n")
	s.AwaitPod(t, "websites", "app=web", scenario.Ready)
	s.AwaitLog(t, scenario.PodUp, "failed to obtain certificate")

	s.RunBlock(t, "reference/gateway.md", "rfc2136", scenario.Placeholders{"192.0.2.53", acme.Address, "=secret", "=/root/secret"})
	acme.awaitWebsite(t, app, s.Address, "/root/acme.crt")
	s.Apply(t, fmt.Sprintf(httpsSite, "second.example.com"))
	acme.awaitWebsite(t, "second.example.com", s.Address, "/root/acme.crt")
	acme.checkIssued(t, 1, "for two names below a wildcard")

	s.MustKubectl(t, "-n", "kube-system", "patch", "secret", "dns", "-p", `{"stringData": {"key-name": "other"}}`)
	s.Apply(t, fmt.Sprintf(httpsSite, nas))
	s.AwaitEvent(t, "websites", nas, "rejects the key other")
	hosts.Eventually(t, scenario.Soon, "the doctor explains the failure", func(ctx context.Context) error {
		out, err := s.Shell(ctx, "kelp doctor || true")
		if !strings.Contains(out, "_acme-challenge."+nas+",") || strings.Contains(out, "resolves to the nodes") {
			return errors.Join(err, errors.New(out))
		}
		return nil
	})

	s.MustKubectl(t, "-n", "kube-system", "patch", "secret", "dns", "-p", `{"stringData": {"key-name": "kelp"}}`)
	s.RunBlock(t, "reference/gateway.md", "hook", scenario.Placeholders{"192.0.2.53", acme.Address})
	acme.awaitWebsite(t, nas, s.Address, "/root/acme.crt")
	if got := acme.MustShell(t, "dig +short @"+acme.Address+" _acme-challenge.example.com TXT _acme-challenge."+nas+" TXT"); got != `"theirs"` {
		t.Errorf("the TXT records are %s", got)
	}
}
