//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/plan"
	"github.com/kelp-project/kelp/tests/internal/scenario"
	"github.com/kelp-project/kelp/tests/internal/website"
)

const (
	workingInputsFile = scenario.DataDir + "/agent/working-inputs.json"
	mistakenSettings  = scenario.ConfigFile + ".d/mistake.yaml"
	auditPolicyInput  = "/etc/kelp/audit-policy.yaml"
	admissionInput    = "/etc/kelp/admission.yaml"
	podSecurityInput  = "/etc/kelp/pod-security.yaml"
	schedulerInput    = "/etc/kelp/scheduler.yaml"
	kubeletInput      = kubeletDropIns + "pods.conf"
	containerdInput   = "/etc/kelp/containerd.conf.d/downloads.toml"

	// Upstream rejects these arguments only when it starts.
	unwritableAuditLog = "kube-apiserver-arg+: [audit-log-path=/proc/kelp/audit.log]\n"
	absentServingKey   = `: ["tls-sni-cert-key=/etc/kelp/absent.crt,/etc/kelp/absent.key"]` + "\n"
)

// validInputs are the files with which the server of TestMistakesInInputsSurviveARestart works.
var validInputs = map[string]string{
	auditPolicyInput: "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- level: None\n",
	admissionInput:   "apiVersion: apiserver.config.k8s.io/v1\nkind: AdmissionConfiguration\nplugins:\n- name: PodSecurity\n  path: pod-security.yaml\n",
	podSecurityInput: "apiVersion: pod-security.admission.config.k8s.io/v1\nkind: PodSecurityConfiguration\ndefaults: {enforce: privileged}\n",
	schedulerInput:   "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nparallelism: 8\n",
	kubeletInput:     kubeletDropIn("maxPods: 50"),
	containerdInput:  "version = 3\n[plugins.'io.containerd.cri.v1.images']\nmax_concurrent_downloads = 5\n",
	// scenario.OwnServer writes the same.
	"/etc/kelp/kelp.env": "GOGC=300\n",
}

// inputMistake is one wrong file.
type inputMistake struct {
	name, file, text string
	missing          bool
	reboot           bool
	fallback         bool // whether a component needs its last working inputs
}

var inputMistakes = []inputMistake{
	{name: "misspelled-setting", file: mistakenSettings, text: "node-lable: [a=b]\n"},
	{name: "truncated-settings", file: mistakenSettings, text: "args: {apiserver: [event-", reboot: true},
	{name: "issuer-without-tls", file: mistakenSettings, text: "kube-apiserver-arg+: ['oidc-issuer-url=http://127.0.0.1:1', oidc-client-id=kelp]\n"},
	{name: "plugin-without-configuration", file: mistakenSettings, text: "kube-apiserver-arg+: [enable-admission-plugins=EventRateLimit]\n"},
	{name: "audit-log-is-a-directory", file: mistakenSettings, text: "kube-apiserver-arg+: [audit-log-path=/var/log]\n"},
	{name: "unwritable-audit-log", file: mistakenSettings, text: unwritableAuditLog, fallback: true, reboot: true},
	{name: "absent-key-of-controllers", file: mistakenSettings, text: "kube-controller-manager-arg+" + absentServingKey, fallback: true},
	{name: "wrong-type-for-kube-proxy", file: mistakenSettings, text: "kube-proxy-arg: [masquerade-all=sometimes]\n"},
	{name: "wrong-type-of-variable", file: "/etc/kelp/kelp.env", text: "GOGC=300\nKELP_PODS_PER_SHIM=many\n"},
	{name: "missing-audit-policy", file: auditPolicyInput, missing: true, fallback: true, reboot: true},
	{name: "empty-admission-file", file: admissionInput, fallback: true},
	{name: "wrong-level-of-pod-security", file: podSecurityInput, text: strings.Replace(validInputs[podSecurityInput], "privileged", "Restricted", 1), fallback: true},
	{name: "missing-file-of-plugin", file: podSecurityInput, missing: true, fallback: true},
	{name: "truncated-scheduler-file", file: schedulerInput, text: validInputs[schedulerInput][:60], fallback: true},
	{name: "wrong-type-for-kubelet", file: kubeletInput, text: kubeletDropIn("shutdownGracePeriod: 30 s"), fallback: true, reboot: true},
	{name: "absent-cpu", file: kubeletInput, text: kubeletDropIn(`reservedSystemCPUs: "9999"`), fallback: true},
	{name: "reservation-that-ends-kubelet", file: kubeletInput, text: kubeletDropIn("systemReserved: {memory: 9000Gi}"), fallback: true},
	{name: "truncated-containerd-file", file: containerdInput, text: validInputs[containerdInput][:30], fallback: true, reboot: true},
	{name: "misspelled-registries", file: "/etc/kelp/registries.yaml", text: "mirror: {}\n"},
	{name: "misspelled-static-pod", file: scenario.DataDir + "/agent/static-pods/typo.yaml", text: "apiVersion: v1\nkind: Pod\nmetadata: {name: typo}\nspec: {container: []}\n"},
}

// After each mistake and a restart or a reboot, the API and a site work, and kelp status names the file.
// Each subtest can run alone.
func TestMistakesInInputsSurviveARestart(t *testing.T) {
	scenario.FullOnly(t)
	plan.Declare(t, plan.Needs{Hosts: 1, Limit: time.Hour})
	s := scenario.OwnServer(t, scenario.SpecNamed("mistakes"), scenario.WithGateway+
		"kube-apiserver-arg: [audit-policy-file="+auditPolicyInput+", admission-control-config-file="+admissionInput+"]\n"+
		"kube-scheduler-arg: [config="+schedulerInput+"]\n")
	writeAll(t, s, validInputs)
	s.MustShell(t, "systemctl enable -q kelp")
	s.MustStartKelp(t)
	site := website.Site{Name: "shop", Replicas: 1, NoPreStop: true}
	s.DeploySites(t, site)
	scenario.AwaitServedBy(t, s, s.GatewayTo(site))
	awaitWorkingInputs(t, s)
	for _, m := range inputMistakes {
		if !t.Run(m.name, func(t *testing.T) { checkMistake(t, s, m, site) }) {
			return // the server may still have the mistake
		}
	}
}

// awaitWorkingInputs waits until a server has recorded the inputs of all components.
func awaitWorkingInputs(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.AwaitOutputWithin(t, scenario.Ready, `grep -c '"settings":' `+workingInputsFile+"; stat -c %a "+workingInputsFile, "6\n600")
}

func checkMistake(t *testing.T, s *scenario.Server, m inputMistake, site website.Site) {
	if m.missing {
		s.MustShell(t, "rm "+m.file)
	} else {
		s.MustWriteFile(t, m.file, m.text)
	}
	state := "if [ -e " + m.file + " ]; then stat -c '%y %s' " + m.file + "; fi"
	written := s.MustShell(t, state)
	if !m.reboot {
		s.MustShell(t, "systemctl restart kelp")
	} else if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	want := []string{path.Base(m.file)}
	if m.fallback {
		want = append(want, "NOT in force")
	}
	awaitPrintedStatus(t, s, want...)
	awaitWorkingServer(t, s, m.name)
	scenario.AwaitServedBy(t, s, s.GatewayTo(site))
	if now := s.MustShell(t, state); now != written {
		t.Errorf("kelp has changed %s from %q to %q", m.file, written, now)
	}

	if valid, found := validInputs[m.file]; found {
		s.MustWriteFile(t, m.file, valid)
	} else {
		s.MustShell(t, "rm "+m.file)
	}
	if strings.HasSuffix(m.file, ".env") { // only systemd reads it
		s.MustShell(t, "systemctl restart kelp")
	}
	hosts.Eventually(t, 2*scenario.Ready, "the problem ends", func(ctx context.Context) error {
		out, err := s.Run(ctx, hosts.KelpPath, "status")
		if err == nil && (strings.Contains(out, want[0]) || strings.Contains(out, "NOT in force")) {
			err = fmt.Errorf("kelp status prints:\n%s", out)
		}
		return err
	})
}

// awaitPrintedStatus waits until kelp status prints all texts, with any exit status and any line breaks.
func awaitPrintedStatus(t *testing.T, s *scenario.Server, texts ...string) {
	t.Helper()
	hosts.Eventually(t, 2*scenario.Ready, fmt.Sprintf("kelp status prints %q", texts), func(ctx context.Context) error {
		r, err := s.Exec(ctx, "", hosts.KelpPath, "status")
		printed := strings.Join(strings.Fields(r.Stdout), " ")
		for _, text := range texts {
			if err == nil && !strings.Contains(printed, text) {
				err = fmt.Errorf("it prints:\n%s%s", r.Stdout, r.Stderr)
			}
		}
		return err
	})
}

// awaitWorkingServer waits until the components that can fall back are ready, and the API accepts a write.
func awaitWorkingServer(t *testing.T, s *scenario.Server, label string) {
	t.Helper()
	for _, component := range []string{"apiserver", "controller-manager", "scheduler", "containerd", "kubelet", "kube-proxy"} {
		s.AwaitComponent(t, component)
	}
	hosts.Eventually(t, scenario.Ready, "the API accepts a write", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "label", "--overwrite", "namespace", "default", "example.test/after="+label)
		return err
	})
}

// A tool copies one wrong file to all servers, and then the power fails. No check finds its mistakes. The
// scheduler has never run on two of the servers.
func TestSameMistakeOnAllServersSurvivesAPowerCut(t *testing.T) {
	scenario.NeedThreeServers(t)
	var servers []*scenario.Server
	config := "datastore: {kind: etcd}\n"
	for i := range 3 {
		s := scenario.OwnServer(t, hosts.Spec{Name: fmt.Sprint("alike-", i+1), LoopDisk: true}, config)
		s.MustShell(t, "systemctl enable -q kelp")
		s.MustStartKelp(t)
		servers = append(servers, s)
		config = scenario.ServerConfig(servers[0], servers[0].ServerToken(t))
	}
	servers[0].AwaitVoters(t, scenario.Ready, 3, 0)
	for _, s := range servers {
		awaitWorkingInputs(t, s)
	}
	for _, s := range servers {
		s.MustWriteFile(t, mistakenSettings, unwritableAuditLog+"kube-scheduler-arg+"+absentServingKey)
		s.MustShell(t, "sync -f "+scenario.DataDir)
	}
	var cut sync.WaitGroup
	for _, s := range servers {
		cut.Go(func() {
			if err := s.PowerCycle(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	cut.Wait()
	for _, s := range servers {
		awaitPrintedStatus(t, s, path.Base(mistakenSettings), "the new settings of apiserver are NOT in force")
	}
	// A new pod needs a leader whose controllers and scheduler work. Each leader restarts once before that.
	site := website.Site{Name: "after", Replicas: 1}
	hosts.Eventually(t, afterCut, "a new Deployment becomes available", func(ctx context.Context) error {
		if _, err := servers[0].RunInput(ctx, website.Manifests(scenario.WebImage, site), hosts.KelpPath, "kubectl", "apply", "-f", "-"); err != nil {
			return err
		}
		_, err := servers[0].Kubectl(ctx, "wait", "--for=condition=Available", "--timeout=5s", "deployment/"+site.Name)
		return err
	})
	for _, s := range servers {
		awaitWorkingServer(t, s, s.Name)
	}
	servers[0].AwaitVoters(t, scenario.Ready, 3, 0)
}
