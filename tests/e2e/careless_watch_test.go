//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// shopWatch fails the test if a bad neighbour disturbs the shop.
type shopWatch struct {
	*careless
	began time.Time
	pods  shopPods
	// mayRefuse is set if failed requests are only counted.
	mayRefuse bool
}

// watchShop must be called before a bad neighbour starts. It waits until the shop has settled.
func (c *careless) watchShop(t *testing.T) shopWatch {
	t.Helper()
	for _, s := range c.servers {
		if err := s.CheckLimits(); err != nil {
			t.Fatalf("a bad neighbour would harm the real machine: %v", err)
		}
	}
	hosts.Eventually(t, scenario.Ready, "the shop serves all requests", func(context.Context) error { return c.checkServing(time.Time{}, 25) })
	pods := c.awaitPods(t, nil)
	return shopWatch{careless: c, began: time.Now(), pods: pods}
}

// await is like hosts.Eventually, but ends the test as soon as the shop has refused a request.
func (w shopWatch) await(t *testing.T, what string, try func(context.Context) error) {
	t.Helper()
	hosts.Eventually(t, scenario.PodUp, what, func(ctx context.Context) error {
		w.checkRequests(t)
		return try(ctx)
	})
}

func (w shopWatch) checkRequests(t *testing.T) {
	t.Helper()
	if refusals, _ := w.refusalsSince(w.began); len(refusals) > 0 && !w.mayRefuse {
		t.Fatalf("beside the neighbour, %d requests have failed; the disk has %+v percent left:\n%v",
			len(refusals), w.room(t), errors.Join(refusals[:min(len(refusals), 5)]...))
	}
}

func (w shopWatch) room(t *testing.T) hosts.Room {
	t.Helper()
	room, err := w.home.Room()
	if err != nil {
		t.Fatal(err)
	}
	return room
}

// end checks that no request has failed, and that no pod of the shop was evicted or restarted.
func (w shopWatch) end(t *testing.T) {
	t.Helper()
	w.checkRequests(t)
	if now := w.awaitPods(t, nil); !maps.Equal(now, w.pods) {
		t.Errorf("beside the neighbour, pods of the shop were replaced or restarted:\nbefore: %v\nafter:  %v", w.pods, now)
	}
	if refusals, timeouts := w.refusalsSince(w.began); len(refusals)+timeouts > 0 {
		w.log(t, "    %d requests have failed, and %d have timed out", len(refusals), timeouts)
	}
}

// culprit is what the first finding of the doctor must have.
type culprit struct {
	code, object string   // if they are set
	words        []string // in its own text, not in that of its effects
	// mayBeHarmless accepts a report without any problem, for a neighbour that causes no shortage.
	mayBeHarmless bool
}

// headline is a finding of kelp doctor -o json, without its effects.
type headline struct{ Level, Subject, Text, Cause, Code, Object string }

func (h headline) says(word string) bool {
	return scenario.ContainsFold(h.Subject+" "+h.Text+" "+h.Cause+" "+h.Object, word)
}

func (c culprit) isNamedBy(h headline) bool {
	otherProblem := c.code != "" && h.Code != c.code
	otherObject := c.object != "" && h.Object != c.object
	lacksWord := slices.ContainsFunc(c.words, func(word string) bool { return !h.says(word) })
	return !otherProblem && !otherObject && !lacksWord
}

// isOfEarlierStep reports whether a finding is about the destroyed server, or is a warning that still names
// an earlier neighbour, as it does for some minutes.
func (c *careless) isOfEarlierStep(h headline) bool {
	isOfLostServer := h.says(c.destroyed) || h.says("etcd voters")
	if c.destroyed != "" && isOfLostServer {
		return true
	}
	return h.Level == "warning" && slices.ContainsFunc(c.culprits, func(earlier culprit) bool { return earlier.isNamedBy(h) })
}

// check returns an error unless the first finding that needs attention names the culprit. It skips those
// of earlier steps.
func (c culprit) check(findings []headline, isEarlier func(headline) bool) error {
	findings = slices.DeleteFunc(slices.Clone(findings), func(h headline) bool {
		needsAttention := h.Level == "problem" || h.Level == "warning"
		isSkipped := isEarlier(h) && !c.isNamedBy(h)
		return !needsAttention || isSkipped
	})
	// The doctor prints problems before warnings, which is also the order of these words.
	slices.SortStableFunc(findings, func(a, b headline) int { return strings.Compare(a.Level, b.Level) })
	if len(findings) > 0 && c.isNamedBy(findings[0]) {
		return nil
	}
	if c.mayBeHarmless && !slices.ContainsFunc(findings, func(h headline) bool { return h.Level == "problem" }) {
		return nil
	}
	var list strings.Builder
	for i, h := range findings {
		fmt.Fprintf(&list, "\n%d. %+v", i+1, h)
	}
	return fmt.Errorf("it has %d problems and warnings:%s", len(findings), &list)
}

// awaitCulprit waits until the doctor names the culprit, and the shop has served new requests beside it.
func (w shopWatch) awaitCulprit(t *testing.T, want culprit) {
	t.Helper()
	now := time.Now()
	w.await(t, fmt.Sprintf("the first finding of the doctor names the culprit %+v", want), func(ctx context.Context) error {
		r, err := w.admin().Exec(ctx, "", hosts.KelpPath, "doctor", "-o", "json")
		if err != nil {
			return err
		}
		var report struct{ Answers []headline }
		if err := json.Unmarshal([]byte(r.Stdout), &report); err != nil {
			return fmt.Errorf("%w: %s%s", err, r.Stdout, r.Stderr)
		}
		return want.check(report.Answers, w.isOfEarlierStep)
	})
	w.culprits = append(w.culprits, want)
	w.await(t, "the shop serves beside the neighbour", func(context.Context) error { return w.checkServing(now, 10) })
}
