package save

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/robfig/cron/v3"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/progress"
)

// serversNamed returns servers in the order in which they have joined. A capital letter runs no pods.
func serversNamed(names string) (list []server) {
	for i, name := range strings.Split(names, "") {
		list = append(list, server{name: name, joined: noon.Add(time.Duration(i) * time.Hour), runsPods: name == strings.ToLower(name)})
	}
	return list
}

func objectOn(node string, age time.Duration, lacks string) apis.Snapshot {
	return apis.Snapshot{
		Spec:   apis.SnapshotSpec{Node: node, Reason: store.Scheduled, Created: noon.Add(-age)},
		Status: apis.SnapshotStatus{State: apis.SnapshotGood, Incomplete: lacks != "", Message: lacks},
	}
}

func TestScheduledSnapshotsAlternateBetweenTwoServersThatRunPods(t *testing.T) {
	t.Parallel()
	away := fmt.Errorf("connect: %w", peer.ErrUnreachable)
	full := errors.New("no space left on device")
	for name, c := range map[string]struct {
		servers, leader, want string
		failing               map[string]error
		passed                error
	}{
		"the leader is a keeper":        {servers: "abc", leader: "b", want: "abab"},
		"the leader is none":            {servers: "abc", leader: "c", want: "abab"},
		"the order is that of the join": {servers: "cba", leader: "a", want: "cbcb"},
		"the first runs no pods":        {servers: "Abc", leader: "A", want: "bcbc"},
		"only one runs pods":            {servers: "AbC", leader: "A", want: "bbbb"},
		"none runs pods":                {servers: "ABC", leader: "C", want: "ABAB"},
		"a keeper does not respond":     {servers: "abc", leader: "c", want: "bcbc", failing: map[string]error{"a": away}},
		"the only keeper is away":       {servers: "AbC", leader: "C", want: "CCCC", failing: map[string]error{"b": away}},
		"a keeper fails":                {servers: "abc", leader: "a", want: "acac", failing: map[string]error{"b": full}, passed: full},
	} {
		var objects []apis.Snapshot
		var got string
		var passed error
		for i := range 4 {
			var e store.Entry
			var err error
			e, passed, err = turnsOf(objects, noon).take(serversNamed(c.servers), c.leader, func(s server) (store.Entry, error) {
				return entry("kelp", store.Scheduled, s.name, 0), c.failing[s.name]
			})
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			got += e.Node
			objects = append(objects, objectOn(e.Node, time.Duration(9-i)*time.Hour, ""))
		}
		if got != c.want || !errors.Is(passed, c.passed) {
			t.Errorf("%s: saved on %s with the problem %v, want %s and %v", name, got, passed, c.want, c.passed)
		}
	}
}

func TestSnapshotFailsIfNoServerSavesIt(t *testing.T) {
	t.Parallel()
	full := errors.New("no space left on device")
	var tried string
	_, _, err := turns{}.take(serversNamed("abc"), "b", func(s server) (store.Entry, error) {
		tried += s.name
		return store.Entry{}, full
	})
	if tried != "abc" || !errors.Is(err, full) {
		t.Errorf("tried %s, and got %v", tried, err)
	}
}

func TestOnlyLastingTaintsKeepSnapshotsFromAServer(t *testing.T) {
	t.Parallel()
	for taint, want := range map[corev1.Taint]bool{
		{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}:           true,
		{Key: "small", Effect: corev1.TaintEffectPreferNoSchedule}:                           true,
		{Key: "CriticalAddonsOnly", Effect: corev1.TaintEffectNoExecute}:                     false,
		{Key: "node-role.kubernetes.io/control-plane", Effect: corev1.TaintEffectNoSchedule}: false,
	} {
		if got := nodefacts.RunsPods(&corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{taint}}}); got != want {
			t.Errorf("%v: got %v", taint, got)
		}
	}
}

func TestLeaderJudgesTheSnapshotsOfBothKeepers(t *testing.T) {
	t.Parallel()
	every := cron.Every(6 * time.Hour)
	for name, c := range map[string]struct {
		objects []apis.Snapshot
		want    []health.Code
	}{
		"the other has saved the last":  {objects: []apis.Snapshot{objectOn("b", time.Hour, "")}},
		"the other has made up for one": {objects: []apis.Snapshot{objectOn("a", 7*time.Hour, "lacks"), objectOn("b", time.Hour, "")}},
		"the last lacks a volume":       {[]apis.Snapshot{objectOn("a", 7*time.Hour, ""), objectOn("b", time.Hour, "lacks")}, []health.Code{health.SnapshotIncomplete}},
		"both are old":                  {[]apis.Snapshot{objectOn("a", 20*time.Hour, ""), objectOn("b", 14*time.Hour, "")}, []health.Code{health.SnapshotOverdue}},
	} {
		s := NewScheduler(machine(t), "", "")
		s.now, s.turns = func() time.Time { return noon }, turnsOf(c.objects, noon)
		problems := health.NewTracker("test")
		s.reportSchedule(problems.Context(t.Context()), every, noon.AddDate(0, 0, -3))
		var got []health.Code
		for _, p := range problems.Problems() {
			got = append(got, p.Code)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestStandInIsRelievedOnlyByLaterSnapshotsOnTwoOtherServers(t *testing.T) {
	t.Parallel()
	both := turnsOf([]apis.Snapshot{objectOn("a", time.Hour, ""), objectOn("b", 2*time.Hour, "")}, noon)
	one := turnsOf([]apis.Snapshot{objectOn("a", time.Hour, ""), objectOn("b", 2*time.Hour, "lacks")}, noon)
	withoutB := serversNamed("abc")
	markDown(withoutB, "b")
	own := noon.AddDate(0, -2, 0)
	if !both.isRelieved(serversNamed("abc"), "c", own) {
		t.Error("the third server keeps its old snapshots")
	}
	if one.isRelieved(serversNamed("abc"), "c", own) || both.isRelieved(withoutB, "c", own) || both.isRelieved(serversNamed("abc"), "b", own) {
		t.Error("a server gives up snapshots that may be needed")
	}
}

func TestAskedSnapshotGoesToBothKeepers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		servers, own, failing, want string
		failed                      bool
	}{
		"on a keeper":         {servers: "abc", own: "a", want: "b"},
		"on the third server": {servers: "abc", own: "c", want: "ab"},
		"a keeper fails":      {servers: "abc", own: "a", failing: "b", want: "c"},
		"no other succeeds":   {servers: "ab", own: "a", failing: "b", failed: true},
		"only this runs pods": {servers: "aBC", own: "a"},
		"a single server":     {own: "a"},
	} {
		twins, err := saveTwins(serversNamed(c.servers), c.own, func(s server) (store.Entry, error) {
			if s.name == c.failing {
				return store.Entry{}, errors.New("no space left on device")
			}
			return entry("x", store.OnDemand, s.name, 0), nil
		})
		got := ""
		for _, e := range twins {
			got += e.Node
		}
		if got != c.want || (err != nil) != c.failed {
			t.Errorf("%s: saved on %q, %v", name, got, err)
		}
	}
}

func TestOrderIsSavedOnceAndItsCopyIsDeletedWithTheOriginal(t *testing.T) {
	t.Parallel()
	s := NewScheduler(machine(t), "", "")
	s.current.Set(Source{Owner: store.Owner{Dir: store.Dir(t.TempDir())}})
	shown := make(chan struct{})
	var requests []Request
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		s.orders.run(ctx, func(_ context.Context, r Request) (store.Entry, error) {
			requests = append(requests, r)
			r.Progress.Step("copying")
			<-shown // so the sender must repeat its order
			e := entry("change-two-1", r.Reason, "two", 0)
			e.Original = r.original
			return drop(t, s.source().Dir, e), nil
		})
	})
	other := drop(t, s.source().Dir, entry("mine-two-1", store.OnDemand, "two", 0))
	web := httptest.NewServer(http.HandlerFunc(s.ServeOrders))
	defer web.Close()
	client := peer.Client{URL: web.URL, HTTP: web.Client()}
	r := Request{Name: "change", Reason: store.OnDemand, Volumes: true, original: "change-one-1", Progress: func(progress.Update) { close(shown) }}
	e, err := sendOrder(ctx, client, r)
	if err != nil || e.Node != "two" || len(requests) != 1 || !requests[0].Volumes {
		t.Fatalf("got %+v and %v for the requests %+v", e, err, requests)
	}
	for _, original := range []string{"", "change-one-1"} {
		if err := call(ctx, client, http.MethodDelete, order{Original: original}, nil); err != nil {
			t.Fatal(err)
		}
	}
	if list, err := s.source().Dir.List(); err != nil || len(list) != 1 || list[0].Name != other.Name {
		t.Errorf("the directory contains %+v, %v", list, err)
	}
	if state := s.orders.follow(ctx, order{ID: "before a restart", Repeated: true}); state.Error == "" {
		t.Errorf("an order that the server has forgotten is %+v", state)
	}
}

func TestThirdServerStandsInForKeeperWithLessRoom(t *testing.T) {
	t.Parallel()
	var r refusals
	for i, step := range []struct {
		servers, keeper string
		refused         int
		want            string
	}{
		{"abc", "b", 1, ""}, {"abc", "a", 0, ""}, {"abc", "b", 1, "c"},
		{"abC", "b", 1, ""},
		{"abc", "a", 1, ""}, {"abc", "b", 1, ""}, // it fits on neither
	} {
		e := entry("kelp", store.Scheduled, step.keeper, 0)
		e.Volumes = &snapshotfile.Volumes{NoRoom: step.refused}
		got := ""
		if next, isNeeded := r.standIn(serversNamed(step.servers), e); isNeeded {
			got = next.name
		}
		if got != step.want {
			t.Errorf("step %d: the stand-in is %q, want %q", i, got, step.want)
		}
	}
}
