//go:build e2e

package e2e

import (
	"context"
	"strings"
	"testing"
	"time"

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

// halfBreak returns a step with one of the faults. The visitor must get its pages again while the fault
// lasts, and before Kubernetes has noticed it.
func (c *chaos) halfBreak(f faults.Fault) chaosStep {
	return chaosStep{"it " + f.Name, true, c.servers, func(t *testing.T, victim *scenario.Server) {
		c.heal(t)
		for len(c.servers) < 3 {
			c.join(t, c.spare[0])
			c.heal(t)
		}
		others := except(c.servers, victim)
		other := pick(c, others)
		observer := except(others, other)[0]
		target := website.Target{Site: chaosFront, Address: chaosFrontAddress, Dial: scenario.Env.Lab.Dial}
		observer.AwaitNoTaints(t, victim.Name)
		scenario.AwaitServedBy(t, victim, target)
		v := scenario.Visit(t, target)
		scenario.AwaitPagesInARow(t, v)

		began := time.Now()
		defer func() {
			if err := f.Repair(context.WithoutCancel(t.Context()), victim.Host, other.Host); err != nil {
				t.Error(err)
			}
		}()
		if err := f.Cause(t.Context(), victim.Host, other.Host); err != nil {
			t.Fatal(err)
		}
		hosts.Eventually(t, scenario.Ready, "the visitor gets all pages again", func(context.Context) error { return v.Log().Since(began).CheckLast(60) })
		log := v.Stop().Since(began)
		c.log("the visitor saw: %s", log.Outage())
		checkBeforeKubernetes(t, observer, victim, log.Failed())
	}}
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
