//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const ownConflist = `{"cniVersion":"1.0.0","name":"mine","plugins":[
{"type":"bridge","bridge":"mine0","isGateway":true,"ipMasq":true,"ipam":{"type":"host-local","ranges":[[{"subnet":"10.99.0.0/24"}]],"routes":[{"dst":"0.0.0.0/0"}]}},
{"type":"portmap","capabilities":{"portMappings":true}}]}`

// Configurations for a CNI plugin of the user, which may also replace kube-proxy.
const (
	withoutNetwork   = "network: {backend: none}\n"
	withoutKubeProxy = withoutNetwork + "components: {disable: [kube-proxy]}\n"
)

// Without a network backend, the node is not ready until the user installs a CNI plugin. Without
// kube-proxy, kelp leaves no packet filter rules on the host.
func TestBringYourOwnCNI(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("cni"), withoutKubeProxy)
	s.MustShell(t, "systemctl start --no-block kelp")
	hosts.Eventually(t, scenario.PodUp, "the node reports that CNI is not configured", func(ctx context.Context) error {
		if _, err := s.Run(ctx, "test", "-e", scenario.Kubeconfig); err != nil {
			return err
		}
		nodes, err := s.Client(t).CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		if err != nil || len(nodes.Items) != 1 {
			return fmt.Errorf("list nodes: %v, %w", nodes, err)
		}
		if err := scenario.NodeReady(&nodes.Items[0]); err == nil || !scenario.ContainsFold(err.Error(), "cni") {
			return fmt.Errorf("the condition of the node does not mention CNI: %w", err)
		}
		return nil
	})
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "nodes: node cni reports that it is not ready", "the pod network is not ready", "with --network=none: install a CNI plugin")
	if links := s.MustShell(t, "ip -o link"); scenario.ContainsFold(links, "flannel") || scenario.ContainsFold(links, "kelp") {
		t.Errorf("kelp created network interfaces:\n%s", links)
	}
	awaitRules(t, s, `(?i)kube|kelp|flannel|cni`, false)
	s.MustWriteFile(t, "/etc/cni/net.d/10-mine.conflist", ownConflist)
	s.AwaitNode(t, "cni", scenario.PodUp)
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "mine", "ClusterIP", 8088))
	pod := s.AwaitPod(t, "mine", "app=web", scenario.PodUp)
	scenario.AwaitPage(t, scenario.Soon, s.Dial, "http://"+pod.Status.PodIP+":8080/")

	for _, c := range []struct {
		config string
		rules  bool
	}{{withoutNetwork, true}, {withoutKubeProxy, false}} {
		s.MustWriteFile(t, scenario.ConfigFile, c.config)
		hosts.Eventually(t, scenario.Soon, "kelp status says that a restart is needed", func(ctx context.Context) error {
			r, err := s.Exec(ctx, "", hosts.KelpPath, "status") // its exit status is 3 while DNS does not work
			if err == nil && !strings.Contains(r.Stdout, "needs restart: components.disable") {
				err = errors.New(r.Stdout)
			}
			return err
		})
		s.MustStopKelp(t)
		s.MustStartKelp(t)
		awaitRules(t, s, `table ip kube-proxy`, c.rules)
	}
	awaitRules(t, s, `(?i)kube-proxy|kelp|flannel`, false) // chains of the kubelet stay until a reboot
}

// awaitRules waits until the packet filter rules of the host match a pattern, or do not.
func awaitRules(t *testing.T, s *scenario.Server, pattern string, wanted bool) {
	t.Helper()
	hosts.Eventually(t, scenario.PodUp, fmt.Sprintf("packet filter rules match %s: %v", pattern, wanted), func(ctx context.Context) error {
		out, err := s.Run(ctx, "nft", "list", "ruleset")
		if err == nil && regexp.MustCompile(pattern).MatchString(out) != wanted {
			err = errors.New(out)
		}
		return err
	})
}
