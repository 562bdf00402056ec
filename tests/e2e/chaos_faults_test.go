//go:build e2e

package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/tests/internal/faults"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// The site that must outlast a machine that half works. Both tiers have a pod on each node.
var (
	chaosFront = website.Site{Name: "front", Backend: "stock", Address: chaosFrontAddress}
	chaosBack  = website.Site{Name: "stock"}
)

// faultSteps lists the ways in which a machine half works, or dies in an awkward way.
func (c *chaos) faultSteps(victims []*scenario.Server) (list []chaosStep) {
	for _, f := range faults.All {
		list = append(list, chaosStep{"it " + f.Name, true, victims, func(t *testing.T, victim *scenario.Server) { c.halfBreak(t, f, victim) }})
	}
	return append(list,
		chaosStep{"it stays off after a power cut", true, victims, c.cutPower},
		chaosStep{"it dies with a pod to which a client holds a connection", true, victims, c.dieWithConnection})
}

// prepareFault starts a visitor who gets pages from the victim, too.
func (c *chaos) prepareFault(t *testing.T, victim *scenario.Server) (v *website.Visitor, other, observer *scenario.Server) {
	others := except(c.servers, victim)
	other = pick(c, others)
	observer = except(others, other)[0]
	target := website.Target{Site: chaosFront, Address: chaosFrontAddress, Dial: scenario.Env.Lab.Dial}
	for _, s := range c.machines() {
		observer.AwaitNoTaints(t, s.Name)
		scenario.AwaitServedBy(t, s, target)
	}
	v = scenario.Visit(t, target)
	scenario.AwaitPagesInARow(t, v)
	return v, other, observer
}

// checkVisitor checks that the visitor gets its pages again while the fault lasts, and before Kubernetes
// has noticed it.
func (c *chaos) checkVisitor(t *testing.T, v *website.Visitor, began time.Time, observer, victim *scenario.Server) {
	t.Helper()
	hosts.Eventually(t, scenario.Ready, "the visitor gets all pages again", func(context.Context) error { return v.Log().Since(began).CheckLast(60) })
	log := v.Stop().Since(began)
	c.log("the visitor saw: %s", log.Outage())
	checkBeforeKubernetes(t, observer, victim, log.Failed())
}

func (c *chaos) halfBreak(t *testing.T, f faults.Fault, victim *scenario.Server) {
	v, other, observer := c.prepareFault(t, victim)
	began := time.Now()
	defer func() {
		if err := f.Repair(context.WithoutCancel(t.Context()), victim.Host, other.Host); err != nil {
			t.Error(err)
		}
	}()
	if err := f.Cause(t.Context(), victim.Host, other.Host); err != nil {
		t.Fatal(err)
	}
	c.checkVisitor(t, v, began, observer, victim)
	c.checkOrdersDuring(t, f, victim, began)
}

// unplug disconnects a host, and returns the function that connects it again.
func unplug(t *testing.T, s *scenario.Server) (plug func()) {
	if err := scenario.Env.Lab.Disconnect(t.Context(), s.Host); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := scenario.Env.Lab.Reconnect(context.WithoutCancel(t.Context()), s.Host); err != nil {
			t.Error(err)
		}
	}
}

// cutPower restarts all machines but the victim, which stays away.
func (c *chaos) cutPower(t *testing.T, victim *scenario.Server) {
	v, _, observer := c.prepareFault(t, victim)
	began := time.Now()
	defer unplug(t, victim)()
	var booting errgroup.Group
	for _, s := range except(c.machines(), victim) {
		booting.Go(func() error { return s.PowerCycle(t.Context()) })
	}
	if err := booting.Wait(); err != nil {
		t.Fatal(err)
	}
	c.checkVisitor(t, v, began, observer, victim)
	c.awaitOrdersWithout(t, victim, began)
}

// dieWithConnection checks that a connection to the only pod of a Service ends when that has a replacement.
func (c *chaos) dieWithConnection(t *testing.T, victim *scenario.Server) {
	v, _, observer := c.prepareFault(t, victim)
	database := website.Site{Name: "pooled", Replicas: 1, Prefers: victim.Name}
	observer.MustKubectl(t, "delete", "deployment", database.Name, "--ignore-not-found", "--cascade=foreground")
	observer.DeploySites(t, database)
	service := observer.ServiceOf(t, database, c.agent)
	scenario.AwaitServedBy(t, victim, service)
	held, err := service.Hold(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()

	began := time.Now()
	defer unplug(t, victim)()
	ended := held.Query()
	c.checkVisitor(t, v, began, observer, victim)
	hosts.Eventually(t, 2*scenario.Ready, "the pod has a replacement, and the old connection has ended", func(ctx context.Context) error {
		if _, err := service.Get(ctx); err != nil {
			return err
		}
		if len(ended) == 0 {
			return errors.New("the connection hangs")
		}
		return nil
	})
	c.awaitOrdersWithout(t, victim, began)
}

// checkBeforeKubernetes fails the test if a request has failed after the node controller had given up on a node.
func checkBeforeKubernetes(t *testing.T, observer, victim *scenario.Server, failed website.Log) {
	t.Helper()
	var condition string
	hosts.Eventually(t, scenario.Ready, "the API responds", func(ctx context.Context) (err error) {
		condition, err = observer.Kubectl(ctx, "get", "node", victim.Name, "-o", `jsonpath={range .status.conditions[?(@.type=="Ready")]}{.lastTransitionTime} {.message}{end}`)
		return err
	})
	since, message, _ := strings.Cut(condition, " ")
	noticed, err := time.Parse(time.RFC3339, since)
	if err != nil {
		t.Fatal(err)
	}
	if message == "Kubelet stopped posting node status." && len(failed.Since(noticed)) > 0 {
		t.Errorf("requests failed until Kubernetes noticed the fault at %s: %v", since, failed[len(failed)-1].Err)
	}
}
