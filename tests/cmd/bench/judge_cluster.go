package main

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/website"
)

const (
	podsOfSite  = 5
	sitesOfNode = 20
)

// judgedCluster is a server with sites on fake nodes. All sites are in one namespace, which is the worst case
// for checks that compare the objects of a namespace.
type judgedCluster struct {
	*subject
	sites    int
	standIns *standIns
}

// The pods name their node, because their claims are on the server: only a real node has directories.
const (
	judgedDeployment = `apiVersion: apps/v1, kind: Deployment, metadata: {name: %[1]s, labels: {` + fakeLabel + `: ""}},
		spec: {replicas: %[2]d, selector: {matchLabels: {site: %[1]s}}, template: {metadata: {labels: {site: %[1]s}}, spec: {
			nodeName: %[3]s, tolerations: [{key: ` + fakeLabel + `, operator: Exists}],
			volumes: [{name: data, persistentVolumeClaim: {claimName: %[1]s}}],
			containers: [{name: web, image: "` + webImage + `", ports: [{containerPort: ` + sitePort + `}],
				resources: {requests: {cpu: 100m, memory: 100Mi}}, volumeMounts: [{name: data, mountPath: /data}]}]}}}`
	judgedService = `apiVersion: v1, kind: Service, spec: {selector: {site: %s}, ports: [{port: 80, targetPort: ` + sitePort + `}]}`
	judgedIngress = `apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {rules: [{host: %s.example.com,
		http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: %[1]s, port: {number: 80}}}}]}}]}`
	deploymentsPath = "/apis/apps/v1/namespaces/default/deployments"
)

func (c *judgedCluster) nodes() int { return c.sites / sitesOfNode }

// deploy creates the nodes and the sites, and returns when all pods are ready.
func (c *judgedCluster) deploy(ctx context.Context) error {
	if err := c.startKwok(ctx); err != nil {
		return err
	}
	if err := c.createNodes(ctx, c.nodes(), statsPort); err != nil {
		return err
	}
	if err := c.routeToStandIns(ctx); err != nil {
		return err
	}
	if err := c.forEachSite(ctx, func(ctx context.Context, i int) error { return writeClaim(ctx, c.subject, i, "") }); err != nil {
		return err
	}
	if err := progress(ctx, "claims are bound", c.sites, c.boundClaims); err != nil {
		return err
	}
	if err := c.forEachSite(ctx, c.createSite); err != nil {
		return err
	}
	if err := progress(ctx, "pods are ready", c.sites*podsOfSite, c.readyPods); err != nil {
		return err
	}
	pods, err := c.client.CoreV1().Pods("default").List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list pods: %w", err)
	}
	c.standIns.pods.Store(&pods.Items)
	return nil
}

// routeToStandIns makes the addresses of the fake nodes and of their pods local addresses of the host.
func (c *judgedCluster) routeToStandIns(ctx context.Context) error {
	nodes, err := c.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: fakeLabel})
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	script := ""
	for i, n := range nodes.Items {
		script += fmt.Sprintf("ip route add local %s dev lo; ip route add local %s dev lo\n", fakeAddress(i), n.Spec.PodCIDR)
	}
	_, err = c.host.Shell(ctx, script)
	return err
}

func (c *judgedCluster) forEachSite(ctx context.Context, do func(ctx context.Context, i int) error) error {
	running, inner := errgroup.WithContext(ctx)
	running.SetLimit(parallelCreates)
	for i := range c.sites {
		running.Go(func() error { return do(inner, i) })
	}
	return running.Wait()
}

func (c *judgedCluster) createSite(ctx context.Context, i int) error {
	name := nameOf(i)
	return errors.Join(
		c.apply(ctx, deploymentsPath, name, fmt.Sprintf(judgedDeployment, name, podsOfSite, fakeName(i/sitesOfNode))),
		c.apply(ctx, core+"services", name, fmt.Sprintf(judgedService, name)),
		c.apply(ctx, ingresses, name, fmt.Sprintf(judgedIngress, name)),
	)
}

func (c *judgedCluster) boundClaims(ctx context.Context) (int, error) {
	list, err := c.client.CoreV1().PersistentVolumeClaims("default").List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return 0, err
	}
	bound := 0
	for _, claim := range list.Items {
		if claim.Status.Phase == corev1.ClaimBound {
			bound++
		}
	}
	return bound, nil
}

// visitAll requests the page of each site through the gateway.
func (c *judgedCluster) visitAll(ctx context.Context) error {
	return c.forEachSite(ctx, func(ctx context.Context, i int) error {
		target := website.Target{Site: website.Site{Name: nameOf(i)}, Address: c.host.Address, Dial: c.lab.Dial}
		if _, err := target.Get(ctx); err != nil {
			return fmt.Errorf("visit %s: %w", nameOf(i), err)
		}
		return nil
	})
}
