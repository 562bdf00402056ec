package scenario

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// AwaitNoTaints waits until a node exists and accepts all pods.
func (s *Server) AwaitNoTaints(t *testing.T, node string) {
	t.Helper()
	s.AwaitOutputWithin(t, Joined, "kelp kubectl get node "+node+" -o 'jsonpath=taints:{.spec.taints}:'", "taints::")
}

// DeploySites creates sites in the namespace default, and waits for a pod of each.
func (s *Server) DeploySites(t *testing.T, sites ...website.Site) {
	t.Helper()
	s.Apply(t, website.Manifests(WebImage, sites...))
	for _, site := range sites {
		s.AwaitPod(t, "default", "site="+site.Name, PodUp)
	}
}

// GatewayTo returns the way from another machine to a site, through the gateway on this host.
func (s *Server) GatewayTo(site website.Site) website.Target {
	return website.Target{Site: site, Address: s.Address, Dial: Env.Lab.Dial}
}

// ServiceOf returns the way from a node to the cluster IP of a site.
func (s *Server) ServiceOf(t *testing.T, site website.Site, from *Server) website.Target {
	t.Helper()
	return website.Target{Site: site, Address: s.MustKubectl(t, "get", "service", site.Name, "-o", "jsonpath={.spec.clusterIP}"), Dial: from.Dial}
}

// AwaitServedBy waits until a pod on a node has served a request to each target.
func AwaitServedBy(t *testing.T, node *Server, targets ...website.Target) {
	t.Helper()
	for _, target := range targets {
		hosts.Eventually(t, Ready, node.Name+" serves "+target.Site.Name+" at "+target.Address, func(ctx context.Context) error {
			got, err := target.Get(ctx)
			if err == nil && got != node.Name {
				return fmt.Errorf("the page is from %s", got)
			}
			return err
		})
	}
}

// Visit starts a visitor for the rest of the test, which fails if a page is that of another site.
func Visit(t *testing.T, target website.Target) *website.Visitor {
	v := target.Visit(t.Context())
	t.Cleanup(func() {
		if wrong := v.Stop().WrongPages(); len(wrong) > 0 {
			t.Errorf("%d requests to %s, the first at %s: %v", len(wrong), target.Address, wrong[0].Sent.Format(time.TimeOnly), wrong[0].Err)
		}
	})
	return v
}

// AwaitPagesInARow waits until more new requests succeed than chance allows with one dead pod of three.
func AwaitPagesInARow(t *testing.T, v *website.Visitor) {
	t.Helper()
	now := time.Now()
	hosts.Eventually(t, Ready, "a visitor gets all pages", func(context.Context) error { return v.Log().Since(now).CheckLast(25) })
}
