//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// pagesTest runs the commands of the documentation. Host one becomes a server and two its agent.
// After both are uninstalled, two becomes a server without a network.
type pagesTest struct {
	one, two *scenario.Server
	web      *scenario.FileServer
	done     map[string]bool // commands that were run: pages repeat each other
}

// All commands in the documentation work as written.
func TestPages(t *testing.T) {
	scenario.NeedHosts(t, 2)
	p := &pagesTest{web: scenario.StartFileServer(t), one: scenario.BareHost(t, "pages-1"), two: scenario.BareHost(t, "pages-2"), done: map[string]bool{}}
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"quick start", p.quickStart},
		{"Ingress", p.ingress},
		{"Gateway API", p.gatewayAPI},
		{"other pages", p.otherPages},
		{"monitoring", p.monitoring},
		{"kubectl", p.kubectl},
		{"volumes", p.volumes},
		{"configuration", p.configuration},
		{"flags of k3s", p.k3sFlags},
		{"settings of install.sh", p.settings},
		{"CA rotation", p.caRotation},
		{"uninstall", p.removed},
		{"air gap", p.airGap},
	} {
		if !t.Run(part.name, part.run) {
			return // each part needs the result of the previous one
		}
	}
}

// withURL returns placeholders that replace the download URL with that of the test's file server.
func (p *pagesTest) withURL(more ...string) scenario.Placeholders {
	return append(scenario.Placeholders{"https://kelp.example", p.web.URL}, more...)
}

func (p *pagesTest) quickStart(t *testing.T) {
	one, two := p.one, p.two
	if out := one.RunBlock(t, "start.md", "quick-server", p.withURL()); !strings.Contains(out, "1 server, 0 agents") {
		t.Errorf("kelp status shows %s", out)
	}
	one.RunBlock(t, "start.md", "quick-app", nil)
	checkSite(t, one.RunBlock(t, "start.md", "quick-ask", scenario.Placeholders{"10.0.0.1", one.Address}))
	one.RunBlock(t, "start.md", "quick-file", nil)
	token := one.RunBlock(t, "start.md", "quick-token", nil)
	two.RunBlock(t, "start.md", "quick-agent", p.withURL("10.0.0.1", one.Address, "KELP_TOKEN=…", "KELP_TOKEN="+token))
	one.AwaitNode(t, two.Name, scenario.Soon)
	one.RunBlock(t, "start.md", "quick-settings", nil)
	one.RunBlock(t, "start.md", "quick-doctor", nil)
}

// checkSite checks that commands ended with the page of the application web: the name of its pod.
func checkSite(t *testing.T, out string) {
	t.Helper()
	if last := out[strings.LastIndex(out, "\n")+1:]; !strings.HasPrefix(last, "web-") {
		t.Errorf("the commands did not print the page of the site:\n%s", out)
	}
}

// ingress runs the commands that inspect the site of the quick start.
func (p *pagesTest) ingress(t *testing.T) {
	one := p.one
	checkSite(t, one.RunBlock(t, "start.md", "quick-ask", scenario.Placeholders{"10.0.0.1", one.Address}))
	if out := p.runLines(t, "applications.md", "ingress-debug", nil); !strings.Contains(out, "www.example.com") || !strings.Contains(out, one.Address) {
		t.Errorf("the commands for troubleshooting show neither the host nor the address of the Ingress: %s", out)
	}
	one.MustShell(t, deleteSite)
}

// gatewayAPI creates and inspects the same site with a Gateway.
func (p *pagesTest) gatewayAPI(t *testing.T) {
	one := p.one
	checkSite(t, one.RunBlock(t, "networking.md", "gateway-site", scenario.Placeholders{"10.0.0.1", one.Address}))
	if out := p.runLines(t, "reference/gateway.md", "gateway-debug", nil); !strings.Contains(out, one.Address) || !strings.Contains(out, "Programmed") {
		t.Errorf("the commands for troubleshooting show neither the address nor the conditions of the Gateway: %s", out)
	}
	one.MustShell(t, hosts.KelpPath+" kubectl delete gateway/web httproute/web")
	one.MustShell(t, deleteSite)
}

// deleteSite deletes the application that several pages create.
const deleteSite = hosts.KelpPath + " kubectl delete --ignore-not-found deployment/web service/web ingress/web"

// copyImage copies an archive with the image of the test application to a host.
func (p *pagesTest) copyImage(t *testing.T, s *scenario.Server, path string) {
	t.Helper()
	const archive = "/var/lib/kubelet/archive.tar"
	if err := s.CopyIn(t.Context(), scenario.Env.Archive, archive); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "zstd -q --rm -o "+path+" "+archive)
}

func hasImage(ctx context.Context, s *scenario.Server) error {
	out, err := s.Run(ctx, hosts.KelpPath, "ctr", "images", "ls", "-q")
	if err == nil && !strings.Contains(out, scenario.WebImage) {
		return fmt.Errorf("the images are %s", out)
	}
	return err
}

// otherPages runs the code blocks that have one command per line.
func (p *pagesTest) otherPages(t *testing.T) {
	p.one.MustWriteFile(t, "/root/my-app.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: my-app, namespace: default}\n")
	for _, b := range []struct{ page, name string }{
		{"applications.md", "manifests"}, {"updates.md", "packaged"}, {"reference/metrics.md", "metrics"}, {"reference/metrics.md", "top"}, {"data.md", "look"}, {"secure.md", "keys"}, {"secure.md", "disable-encryption"},
		{"troubleshoot.md", "first"}, {"troubleshoot.md", "start"}, {"troubleshoot.md", "api"}, {"troubleshoot.md", "nodes"},
		{"troubleshoot.md", "pods"}, {"troubleshoot.md", "etcd"}, {"troubleshoot.md", "controllers"}, {"troubleshoot.md", "dns"},
		{"troubleshoot.md", "bundle"}, {"secure.md", "hardened-hosts"}, {"applications.md", "https-debug"},
	} {
		for _, command := range scenario.BlockLines(t, b.page, b.name) {
			if !p.done[command] {
				p.done[command] = true
				started := time.Now()
				p.run(t, command)
				t.Logf("%6s %s", time.Since(started).Round(10*time.Millisecond), command)
			}
		}
	}
}

// run runs a command on the server and returns its output. Commands that report the state of the
// cluster with their exit status are repeated until it is healthy.
func (p *pagesTest) run(t *testing.T, command string) (out string) {
	t.Helper()
	if !strings.HasPrefix(command, "kelp status") && command != "kelp doctor" {
		return p.one.MustShell(t, "cd /root; "+command)
	}
	hosts.Eventually(t, scenario.Ready, command, func(ctx context.Context) (err error) {
		out, err = p.one.Shell(ctx, command)
		return err
	})
	return out
}

// runLines runs the commands of a code block, one per line, and returns their output.
func (p *pagesTest) runLines(t *testing.T, page, name string, values scenario.Placeholders) string {
	t.Helper()
	var out strings.Builder
	for line := range strings.Lines(values.ReplaceIn(t, scenario.Block(t, page, name))) {
		command, _, _ := strings.Cut(line, " #")
		out.WriteString(p.run(t, strings.TrimSpace(command)))
	}
	return out.String()
}

// configuration runs the commands with a different file each time.
func (p *pagesTest) configuration(t *testing.T) {
	for i, command := range scenario.BlockLines(t, "updates.md", "configuration") {
		p.one.MustWriteFile(t, "/root/new.yaml", fmt.Sprintf("node: {labels: [disk=ssd, step=s%d]}\n", i))
		r, err := p.one.Exec(t.Context(), "", "sh", "-c", "cd /root; export EDITOR=true; "+command)
		differs := strings.HasSuffix(command, "diff new.yaml") // then the exit status is 3
		if err != nil || differs && r.Code != 3 || !differs && r.Code != 0 {
			t.Errorf("%s: exit status %d, %v: %s%s", command, r.Code, err, r.Stdout, r.Stderr)
		}
	}
}

// k3sFlags checks the flags on the page about k3s.
func (p *pagesTest) k3sFlags(t *testing.T) {
	help := p.one.MustShell(t, hosts.KelpPath+" server --help")
	for _, flag := range kelpFlags(t) {
		if !strings.Contains(help, flag+" ") && !strings.Contains(help, flag+",") && !strings.Contains(help, flag+"\n") {
			t.Errorf("migrate.md mentions the flag %s, which kelp server does not have", flag)
		}
	}
}

// kelpFlags returns the flags in the second column of the page's table.
func kelpFlags(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile("../../docs/migrate.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "## Flags of k3s")
	table, _, _ = strings.Cut(table, "\n## ")
	var flags []string
	for line := range strings.Lines(table) {
		columns := strings.Split(line, "|")
		if len(columns) < 4 {
			continue
		}
		for i, part := range strings.Split(columns[2], "`") {
			if i%2 == 1 && strings.HasPrefix(part, "--") && !slices.Contains(flags, part) {
				flags = append(flags, part)
			}
		}
	}
	if len(flags) < 20 {
		t.Fatalf("found only the flags %v in the table", flags)
	}
	return flags
}

// settings changes settings with a second run of install.sh.
func (p *pagesTest) settings(t *testing.T) {
	p.one.RunBlock(t, "start.md", "settings", p.withURL())
	p.one.AwaitMetricsAPI(t, false)
}

// caRotation provides a CA of its own for the second rotation.
func (p *pagesTest) caRotation(t *testing.T) {
	p.one.MustShell(t, `mkdir /root/pki; cd /root/pki
openssl req -x509 -newkey rsa:2048 -nodes -days 900 -keyout client-ca.key -out client-ca.crt -subj "/CN=a reader" -addext keyUsage=critical,keyCertSign,cRLSign 2>/dev/null`)
	p.one.RunCommands(t, "secure.md", "certificates", nil)
	p.one.RunCommands(t, "secure.md", "ca-rotation", nil)
}

func (p *pagesTest) removed(t *testing.T) {
	p.one.RunBlock(t, "start.md", "quick-uninstall", scenario.Placeholders{"kelp-uninstall.sh", "kelp-uninstall.sh --yes"})
	p.two.MustShell(t, "kelp-uninstall.sh --yes")
	for _, s := range []*scenario.Server{p.one, p.two} {
		s.MustShell(t, "test ! -e "+hosts.KelpPath+"; test ! -e /var/lib/kelp/server")
	}
}

// airGap installs kelp without a network, with the files that the page lists.
func (p *pagesTest) airGap(t *testing.T) {
	two, program := p.two, "kelp-"+runtime.GOARCH
	two.RunBlock(t, "start.md", "airgap-fetch", p.withURL("kelp-amd64", program))
	before := p.web.Downloads(two)
	two.MustShell(t, "ip route del default; cd /root/kelp\n"+scenario.Placeholders{"kelp-amd64", program}.ReplaceIn(t, scenario.Block(t, "start.md", "airgap-install")))
	p.copyImage(t, two, "/root/shop.tar.zst")
	two.RunBlock(t, "start.md", "airgap-image", nil)
	hosts.Eventually(t, scenario.Soon, "the archive has been imported", func(ctx context.Context) error { return hasImage(ctx, two) })
	two.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	if more := p.web.Downloads(two) - before; more > 0 {
		t.Errorf("the installation downloaded %d files", more)
	}
}
