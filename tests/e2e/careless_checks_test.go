//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// shopPods has the identity of each pod of the shop by its name.
type shopPods map[string]string

// awaitPods waits until the shop has all its pods, none of which is an old one, and finds the database's server.
func (c *careless) awaitPods(t *testing.T, old shopPods) (pods shopPods) {
	t.Helper()
	client := c.admin().Client(t)
	hosts.Eventually(t, scenario.VolumesBack, "the pods of the shop are ready", func(ctx context.Context) error {
		list, err := client.CoreV1().Pods("shop").List(ctx, metav1.ListOptions{FieldSelector: "status.phase!=Failed,status.phase!=Succeeded"})
		if err != nil {
			return err
		}
		pods = shopPods{}
		for _, pod := range list.Items {
			if old[pod.Name] != "" {
				return fmt.Errorf("the old pod %s still exists", pod.Name)
			}
			if pod.DeletionTimestamp != nil || !containerIsReady(pod) || pod.Spec.NodeName == c.destroyed {
				return fmt.Errorf("pod %s on node %q is not ready, or is being deleted: %s", pod.Name, pod.Spec.NodeName, &pod.Status)
			}
			pods[pod.Name] = scenario.PodIdentity(&pod)
			if pod.Labels["app"] == "db" {
				c.home = serverNamed(c.servers, pod.Spec.NodeName)
			}
		}
		if want := c.site.Replicas + 1; len(pods) != want {
			return fmt.Errorf("there are the pods %v, want %d", slices.Sorted(maps.Keys(pods)), want)
		}
		return nil
	})
	return pods
}

func containerIsReady(pod corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Ready })
}

// awaitShop waits until the database confirms new rows, each visitor gets new pages, and all pods are ready.
func (c *careless) awaitShop(t *testing.T) {
	t.Helper()
	now := time.Now()
	hosts.Eventually(t, scenario.VolumesBack, "the database confirms rows, and the site serves pages", func(context.Context) error {
		if c.checkNeverEmpty(t); t.Failed() {
			t.FailNow()
		}
		return c.checkServing(now, 5)
	})
	c.awaitPods(t, nil)
}

// checkServing returns an error unless the last requests of each visitor, and the last writes, are
// newer than a time and have succeeded.
func (c *careless) checkServing(since time.Time, pages int) error {
	for _, s := range c.servers {
		if err := c.visitors[s].Log().Since(since).CheckLast(pages); err != nil {
			return fmt.Errorf("the visitor at %s: %w", s.Name, err)
		}
	}
	rows, want := c.writer.Rows().Since(since), 2*len(c.servers)
	if len(rows) < want {
		return errors.Join(fmt.Errorf("the database has confirmed %d of %d new rows", len(rows), want), c.lastFailedWrite(since))
	}
	return c.lastFailedWrite(rows[len(rows)-want].Written)
}

func (c *careless) lastFailedWrite(since time.Time) error {
	failures := c.writer.FailuresSince(since)
	if len(failures) == 0 {
		return nil
	}
	return fmt.Errorf("%d writes have failed, the last with: %w", len(failures), failures[len(failures)-1].Err)
}

// checkNeverEmpty fails the test if a client has reached a server that was started on an empty volume.
func (c *careless) checkNeverEmpty(t *testing.T) {
	t.Helper()
	failures := c.writer.FailuresSince(time.Time{})
	if i := slices.IndexFunc(failures, pgtest.Failure.LacksDatabase); i >= 0 {
		t.Errorf("at %s, the database has served from an empty volume: %v", failures[i].Sent.Format(time.TimeOnly), failures[i].Err)
	}
}

// checkRows fails the test if the files of the database are damaged, two servers have used them at once,
// or a confirmed row is missing. If the data was destroyed, that applies only to the rows in the last backup.
func (c *careless) checkRows(t *testing.T) {
	t.Helper()
	rows := c.writer.Rows()
	if err := rows.CheckOneWriter(); err != nil {
		t.Error(err)
	}
	stored := sets.New(strings.Fields(c.inDatabase(t, pgtest.ListIDs))...)
	lost := rows.Without(stored).Without(c.forgiven)
	if !c.lastBackup.IsZero() {
		unsaved := lost.Since(c.lastBackup)
		for _, row := range unsaved {
			c.forgiven.Insert(row.ID)
		}
		c.log(t, "    %d rows since the backup of %s are gone", len(unsaved), c.lastBackup.Local().Format(time.TimeOnly))
	}
	if lost = lost.Without(c.forgiven); len(lost) > 0 {
		t.Errorf("%d of %d confirmed rows are lost, which were written from %s to %s", len(lost), len(rows),
			lost[0].Written.Local().Format(time.TimeOnly), lost[len(lost)-1].Written.Local().Format(time.TimeOnly))
	}
}

// refusalsSince returns the errors of the requests to the site and the database since a time. Timeouts are
// counted apart, because a busy machine causes them. A lack of space or processes gives other errors.
func (c *careless) refusalsSince(since time.Time) (refusals []error, timeouts int) {
	note := func(what string, sent time.Time, err error) {
		var network net.Error
		isNetworkTimeout := errors.As(err, &network) && network.Timeout()
		if isNetworkTimeout || errors.Is(err, context.DeadlineExceeded) {
			timeouts++
			return
		}
		refusals = append(refusals, fmt.Errorf("%s at %s: %w", what, sent.Format(time.TimeOnly), err))
	}
	for _, write := range c.writer.FailuresSince(since) {
		note("a write to the database", write.Sent, write.Err)
	}
	for _, s := range c.servers {
		for _, request := range c.visitors[s].Log().Since(since).Failed() {
			note("a request to the site on "+s.Name, request.Sent, request.Err)
		}
	}
	return refusals, timeouts
}

// logDoctor shows what the user would see after a failed step.
func (c *careless) logDoctor(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), scenario.Ready)
	defer cancel()
	r, err := c.admin().Exec(ctx, "", "sh", "-c", "kelp doctor; kelp volume list; kelp volume list --deleted")
	t.Logf("kelp doctor and the lists of volumes on %s (%v):\n%s%s", c.admin().Name, err, r.Stdout, r.Stderr)
}
