package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// floatingSite is an address of the lab's network that no host gets.
const floatingSite = "10.88.0.4"

var (
	front  = website.Site{Name: "front", Backend: "back", Address: "10.88.0.5"}
	back   = website.Site{Name: "back"}
	single = website.Site{Name: "single", Replicas: 1, Address: "10.88.0.6"}
	double = website.Site{Name: "double", Replicas: 2}
	early  = website.Site{Name: "early", Replicas: 2} // runs before the second server joins
)

// outageCluster has three servers with sites. They have floating addresses.
type outageCluster struct {
	*hosts.Cluster
	lab *hosts.Lab
}

func (b *bench) bootOutageCluster(ctx context.Context, settings string) (c outageCluster, err error) {
	c.lab = b.lab
	var deployErr error
	c.Cluster, err = b.lab.BootCluster(ctx, hosts.Plan{
		Servers: 3, Kelp: b.kelp, Images: b.archive, Restart: true,
		Config: settings + "network: {loadBalancerAddresses: [" + floatingSite + ", " + front.Address + ", " + single.Address + "]}",
		Started: func(h *hosts.Host, _ time.Duration) {
			if h.Name == "server-1" {
				deployErr = deploySites(ctx, h, early, front, back, single)
			}
		},
	})
	if err := errors.Join(err, deployErr); err != nil {
		return c, err
	}
	if _, err := c.Servers[0].Kubectl(ctx, "-n", "kelp-gateway", "patch", "service", "gateway", "-p", `{"spec": {"loadBalancerIP": "`+floatingSite+`"}}`); err != nil {
		return c, err
	}
	if err := pause(ctx, time.Minute); err != nil { // a cluster that has just started replaces no pods
		return c, err
	}
	if err := hosts.Until(ctx, 6*b.settle, c.checkSpread); err != nil {
		fmt.Fprintln(os.Stderr, "measuring with replicas that kelp has not spread:", err)
	}
	return c, c.onAll(ctx, "systemctl enable -q kelp")
}

const awaitSites = "kelp kubectl rollout status deployments,daemonsets --timeout=5m"

func deploySites(ctx context.Context, h *hosts.Host, sites ...website.Site) error {
	_, err := h.RunInput(ctx, website.Manifests(webImage, sites...), "sh", "-ec", "kelp kubectl apply -f -; "+awaitSites)
	return err
}

func (c outageCluster) onAll(ctx context.Context, script string) error {
	for _, h := range c.Servers {
		if _, err := h.Shell(ctx, script); err != nil {
			return err
		}
	}
	return nil
}

// checkSettled returns nil when the cluster has recovered from the last event.
func (c outageCluster) checkSettled(ctx context.Context) error {
	if err := c.onAll(ctx, "kelp status --wait --timeout=30s"); err != nil {
		return err
	}
	_, err := c.Servers[0].Shell(ctx, `taints=$(kelp kubectl get nodes -o 'jsonpath={.items[*].spec.taints}'); echo "$taints"; test -z "$taints"
		for namespace in default kube-system kelp-gateway; do `+awaitSites+` -n $namespace; done`)
	return err
}

// nodesOf returns the nodes with running pods of a site.
func (c outageCluster) nodesOf(ctx context.Context, s website.Site) ([]string, error) {
	out, err := c.Servers[0].Kubectl(ctx, "get", "pods", "-l", "site="+s.Name, "--field-selector=status.phase=Running", "-o", "jsonpath={.items[*].spec.nodeName}")
	return slices.Compact(slices.Sorted(strings.FieldsSeq(out))), err
}

func (c outageCluster) checkSpread(ctx context.Context) error {
	nodes, err := c.nodesOf(ctx, early)
	if err == nil && len(nodes) < 2 {
		return fmt.Errorf("the pods are on %v", nodes)
	}
	return err
}

// confine deploys a site with all replicas on one server.
func (c outageCluster) confine(ctx context.Context, s website.Site, h *hosts.Host) error {
	if s.Name == "" {
		return nil
	}
	if _, err := h.Kubectl(ctx, "delete", "deployment", s.Name, "--ignore-not-found", "--cascade=foreground"); err != nil {
		return err
	}
	s.Prefers = h.Name
	if err := deploySites(ctx, h, s); err != nil {
		return err
	}
	nodes, err := c.nodesOf(ctx, s)
	if err == nil && !slices.Equal(nodes, []string{h.Name}) {
		return fmt.Errorf("the pods of %s are on %v, want %s", s.Name, nodes, h.Name)
	}
	return err
}
