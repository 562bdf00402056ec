package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

// CreateRestart creates an Upgrade with a spec that has an action, and deletes the finished ones that
// it has created before. It calls note with what the user must know about the request.
func CreateRestart(ctx context.Context, cfg config.Config, spec apis.UpgradeSpec, note func(string)) (apis.Upgrade, error) {
	kubeconfig := pki.KubeconfigOf(cfg.Paths(), pki.Kelp)
	if !atomicfile.Exists(kubeconfig) {
		return apis.Upgrade{}, hint.New("this machine is not a server", "run kelp node "+noun(spec)+" on a server")
	}
	c, err := connect(kubeconfig)
	if err != nil {
		return apis.Upgrade{}, err
	}
	known, _, err := membership.Read(cfg.Paths())
	if err != nil {
		return apis.Upgrade{}, err
	}
	servers := []string{cfg.Node.Name}
	for _, s := range known.Servers {
		servers = append(servers, s.Name)
	}
	return createRestart(ctx, c, spec, servers, note)
}

// createRestart is CreateRestart with the names of all servers, this one first.
func createRestart(ctx context.Context, c clients, spec apis.UpgradeSpec, servers []string, note func(string)) (apis.Upgrade, error) {
	all, err := listFinished(ctx, c)
	if err != nil {
		return apis.Upgrade{}, err
	}
	nodes, err := c.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return apis.Upgrade{}, fmt.Errorf("list nodes: %w", err)
	}
	notes, err := checkNodes(spec, nodes.Items, servers)
	if err != nil {
		return apis.Upgrade{}, err
	}
	for _, old := range all {
		if old.Spec.Action == "" || old.GenerateName == "" { // a manifest would bring it back, as a new request
			continue
		}
		if old.HoldsReboots() {
			continue
		}
		if err := c.Dynamic.Resource(apis.Upgrades).Delete(ctx, old.Name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return apis.Upgrade{}, fmt.Errorf("delete finished upgrade %s: %w", old.Name, err)
		}
	}
	created, err := create(ctx, c, noun(spec)+"-", spec)
	if err != nil {
		return created, err
	}
	for _, text := range notes {
		note(text)
	}
	return created, nil
}

// checkNodes returns an error if a request cannot succeed with these nodes, and else notes for the user.
func checkNodes(spec apis.UpgradeSpec, nodes []corev1.Node, servers []string) (notes []string, err error) {
	selected := func(name string) bool { return len(spec.Nodes) == 0 || slices.Contains(spec.Nodes, name) }
	exists := map[string]bool{}
	for i := range nodes {
		exists[nodes[i].Name] = true
	}
	const withoutNode = "server %s has no Node: %s it yourself"
	for _, name := range spec.Nodes {
		if !exists[name] && slices.Contains(servers, name) {
			return nil, fmt.Errorf(withoutNode, name, noun(spec))
		} else if !exists[name] {
			return nil, hint.Wrap(fmt.Errorf("node %q does not exist", name), "kelp node list shows the nodes")
		}
	}
	switch {
	case len(nodes) == 0:
		return nil, errors.New("the cluster has no Nodes")
	case len(nodes) == 1 && spec.Drain:
		notes = append(notes, "no pods are evicted, because there is no other node")
	}
	for _, name := range servers {
		if !exists[name] && selected(name) {
			notes = append(notes, fmt.Sprintf(withoutNode+", afterwards", name, noun(spec)))
		}
	}
	if spec.Action == apis.Reboot && exists[servers[0]] && selected(servers[0]) {
		notes = append(notes, "a reboot of this machine ends this command, but not the request: kelp status shows its progress")
	}
	return notes, nil
}
