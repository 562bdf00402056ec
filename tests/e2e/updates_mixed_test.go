//go:build e2e

package e2e

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/plan"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// mixedCluster runs applications of the kinds that unattended work must either keep running or wait for.
type mixedCluster struct {
	*aloneCluster
	owner      *scenario.Server // on which the owner of the applications runs commands
	clients    []*outsideClient
	subscriber *outsideClient
	broker     *corev1.Pod
	bare       string // the identity of the pod without a controller
}

// Three servers install a patch and reboot. Each application keeps working, or postpones the work with a true
// reason until its owner has removed the obstacle.
func TestUpdatesWithMixedApplications(t *testing.T) {
	scenario.FullOnly(t)
	plan.Declare(t, plan.Needs{Alone: true, Limit: 90 * time.Minute})
	inbox, url := newAlertInbox(t)
	c := &mixedCluster{aloneCluster: bootAloneCluster(t, scenario.SpecNamed("mixed"), "{webhook: "+url+", format: text}", 3, 0)}
	c.inbox = inbox
	c.owner = c.servers[0]
	c.deployApplications(t)
	c.startClients(t)
	c.enableUpdates(t)
	_ = t.Run("patch", c.installPatch) && t.Run("reboots", c.rebootMachines)
}

func (c *mixedCluster) deployApplications(t *testing.T) {
	manifests, err := os.ReadFile("testdata/mixed-applications.yaml")
	if err != nil {
		t.Fatal(err)
	}
	c.owner.ImportStandIns(t, scenario.MosquittoImage)
	c.owner.MustShell(t, `kelp kubectl create secret generic users --from-literal=auth="alice:$(openssl passwd -apr1 secret)"`)
	c.owner.Apply(t, string(manifests))
	c.owner.AwaitDeployments(t, "default", 4, 3*scenario.PodUp)
	c.awaitScaled(t, 3)
	c.bare = scenario.PodIdentity(c.owner.AwaitPodNamed(t, "default", "bare", scenario.PodUp))
	c.broker = c.owner.AwaitPod(t, "default", "app=broker", scenario.PodUp)
	hosts.Eventually(t, scenario.Ready, "the broker has accepted a message", func(ctx context.Context) error {
		return askBroker(ctx, c.owner, mqttPublish, mqttPublished)
	})
}

func (c *mixedCluster) startClients(t *testing.T) {
	c.subscriber = &outsideClient{name: "the broker", request: readRetainedMessage}
	c.clients = []*outsideClient{
		visitorOf("private", "alice"), visitorOf("scaled", ""), visitorOf("budgeted", ""), c.subscriber,
		{name: "the login", request: askWithoutLogin}, {name: "the budget", request: c.readBudget},
	}
	c.awaitAllWork(t)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, client := range c.clients {
		running.Go(func() { client.run(t, c) })
	}
}

func (c *mixedCluster) awaitAllWork(t *testing.T) {
	for _, client := range c.clients {
		hosts.Eventually(t, scenario.Ready, client.name+" works through all servers", func(ctx context.Context) error {
			return errors.Join(client.round(ctx, c.servers)...)
		})
	}
}

// installPatch expects that only the Job delays a patch, and that no request fails. The autoscaler removes a pod
// that the gate has recorded.
func (c *mixedCluster) installPatch(t *testing.T) {
	old := c.owner.Version(t)
	job := c.startJob(t, "import")
	since := time.Now()
	r := c.publisher.Publish(t, scenario.Flawless)
	u := c.accompanyWith(t, since, &reactions{
		{when: waitsForJob("import"), do: func() {
			awaitInStatus(t, c.owner, waitsForJob("import"))
			c.finishJob(t, job, func() {
				for _, s := range c.servers {
					if got := s.Version(t); got != old {
						t.Errorf("%s runs kelp %s before the end of the Job", s.Name, got)
					}
				}
			})
		}},
		{when: "checking the applications", do: func() { c.setTargetOfAutoscaler(t, "1Gi") }},
	})
	if u.Status.Phase != apis.Done || u.Spec.Version != r.Version {
		t.Fatalf("the upgrade to %s has ended with: %s", u.Spec.Version, u.Status.Message)
	}
	c.inbox.await(t, "installed kelp "+r.Version)
	c.checkRuns(t, r)
	c.awaitScaled(t, 2)
	c.checkUntouched(t, "bare", c.bare)
	c.checkUntouched(t, c.broker.Name, scenario.PodIdentity(c.broker))
}

// rebootMachines expects three obstacles, in any order, and one reboot of each machine.
func (c *mixedCluster) rebootMachines(t *testing.T) {
	job := c.startJob(t, "export")
	budgeted := c.budgetedPods(t)
	since := time.Now()
	boots := map[string]int{}
	for _, s := range c.servers {
		boots[s.Name] = s.Boots()
		s.MustShell(t, "touch /run/reboot-required")
	}
	left := reactions{
		{when: "default/bare", do: func() {
			c.checkUntouched(t, "bare", c.bare)
			c.owner.AwaitUncordoned(t)
			c.owner.MustKubectl(t, "delete", "pod", "bare")
		}},
		{when: "disruption budget budgeted needs 2 healthy pods", do: func() {
			c.owner.AwaitUncordoned(t)
			if now := c.budgetedPods(t); now != budgeted {
				t.Errorf("the budget has the pods %s, and had %s", now, budgeted)
			}
			c.owner.MustKubectl(t, "scale", "deployment", "budgeted", "--replicas=3")
		}},
		{when: waitsForJob("export"), do: func() {
			awaitInStatus(t, c.owner, waitsForJob("export"))
			c.finishJob(t, job, func() {
				if c.owner.Boots() != boots[c.owner.Name] {
					t.Error("the machine of the Job has rebooted")
				}
			})
		}},
		{when: "checking the applications", do: func() { c.setTargetOfAutoscaler(t, "1Ki") }},
	}
	for slices.ContainsFunc(c.servers, func(s *scenario.Server) bool { return s.Boots() == boots[s.Name] }) {
		u := c.accompanyWith(t, since, &left)
		if u.Status.Phase != apis.Done && !strings.Contains(u.Status.Message, "default/bare") {
			t.Fatalf("%s has ended with: %s", u.Name, u.Status.Message)
		}
		since = u.CreationTimestamp.Add(time.Second)
	}
	for _, r := range left {
		t.Errorf("kelp has never said %q", r.when)
	}
	for _, s := range c.servers {
		if err := s.AwaitBoot(t.Context(), boots[s.Name]); err != nil || s.Boots() != boots[s.Name]+1 {
			t.Fatalf("%s has rebooted %d times: %v", s.Name, s.Boots()-boots[s.Name], err)
		}
	}
	c.inbox.await(t, "rebooted ")
	c.owner.AwaitUncordoned(t)
	c.awaitScaled(t, 3)
	c.awaitAllWork(t)
	awaitInStatus(t, c.owner, "all is well")
}

// reactions are what the owner does, once, when the message of a request contains a text.
type reactions []struct {
	when string
	do   func()
}

// accompanyWith follows a request, and removes the reactions that have happened.
func (c *mixedCluster) accompanyWith(t *testing.T, since time.Time, left *reactions) apis.Upgrade {
	return c.accompany(t, since, func(ctx context.Context, u apis.Upgrade) {
		c.excuseReboot(u)
		for i, r := range *left {
			if strings.Contains(u.Status.Message, r.when) {
				*left = slices.Delete(*left, i, i+1)
				c.awaitOwner(ctx, t)
				r.do()
				return
			}
		}
	})
}

// awaitOwner waits until the owner's machine takes commands. It may have rebooted before the other machines have
// reported that they need a reboot.
func (c *mixedCluster) awaitOwner(ctx context.Context, t *testing.T) {
	if err := c.owner.AwaitBoot(ctx, c.owner.Boots()-1); err != nil {
		t.Fatal(err)
	}
}

func (c *mixedCluster) excuseReboot(u apis.Upgrade) {
	for _, client := range c.clients {
		client.mayFail.Store(c.excusedServers(client, u))
	}
}

// excusedServers lets requests to a machine fail from its reboot until the gate has passed it. The broker has a
// local volume, so it is down everywhere while its own machine reboots.
func (c *mixedCluster) excusedServers(client *outsideClient, u apis.Upgrade) int32 {
	away := slices.IndexFunc(u.Status.Nodes, func(e apis.UpgradeNode) bool {
		hasRestarted := e.State == apis.Restarting || e.State == apis.Done
		return u.Spec.Action == apis.Reboot && hasRestarted && !e.Checked
	})
	switch {
	case away < 0:
		return 0
	case client == c.subscriber && u.Status.Nodes[away].Name == c.broker.Spec.NodeName:
		return int32(len(c.servers))
	}
	return 1
}
