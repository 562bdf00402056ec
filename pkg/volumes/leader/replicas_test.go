package leader

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func ownerRefs(apiVersion, kind, name string) []metav1.OwnerReference {
	return []metav1.OwnerReference{{APIVersion: apiVersion, Kind: kind, Name: name}}
}

func replicaPod(name, node string, claims ...string) *corev1.Pod {
	pod := runningPod(name, node, nil, claims...)
	pod.OwnerReferences = ownerRefs("apps/v1", "StatefulSet", "db")
	return pod
}

func TestOperatorIsFoundThroughWorkloads(t *testing.T) {
	t.Parallel()
	operator := ownerRefs("db.example/v1", "Cluster", "main")
	meta := func(name string, owners []metav1.OwnerReference) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "shop", Name: name, OwnerReferences: owners}
	}
	c := &controller{Cluster: &volumes.Cluster{Kube: fake.NewSimpleClientset(
		&appsv1.StatefulSet{ObjectMeta: meta("one", operator)},
		&appsv1.ReplicaSet{ObjectMeta: meta("mon-1", ownerRefs("apps/v1", "Deployment", "mon"))},
		&appsv1.Deployment{ObjectMeta: meta("mon", operator)},
		&appsv1.ReplicaSet{ObjectMeta: meta("cycle", ownerRefs("apps/v1", "ReplicaSet", "cycle"))},
	)}}
	for _, step := range []struct {
		owners []metav1.OwnerReference
		want   string
	}{
		{operator, "operator shop/db.example"},
		{ownerRefs("apps/v1", "StatefulSet", "one"), "StatefulSet shop/one, operator shop/db.example"},
		{ownerRefs("apps/v1", "StatefulSet", "deleted"), "StatefulSet shop/deleted"},
		{ownerRefs("apps/v1", "ReplicaSet", "mon-1"), "operator shop/db.example"},
		{ownerRefs("apps/v1", "ReplicaSet", "cycle"), ""},
		{ownerRefs("batch/v1", "Job", "dump"), ""},
	} {
		got, err := c.replicaOf(t.Context(), &corev1.Pod{ObjectMeta: meta("pod", step.owners)})
		if err != nil || strings.Join(got.Of, ", ") != step.want {
			t.Errorf("a pod of %v is a replica of %q, want %q: %v", step.owners, got.Of, step.want, err)
		}
	}
}

func TestNoTwoReplicasMayBeFrozenAtOnce(t *testing.T) {
	w := newWorld(t)
	var mu sync.Mutex
	var groups []string
	w.beforeJobs(func(_ string, j *job.Job) {
		if j.Kind != job.Backup {
			return
		}
		all, _ := w.Repositories.List(t.Context())
		var freezable, claims []string
		for _, r := range all {
			if r.Grant != nil && hook.MayFreeze(r.Grant.Pods) {
				for _, p := range r.Grant.Pods {
					freezable = append(freezable, p.Name)
				}
			}
		}
		slices.Sort(freezable)
		if freezable = slices.Compact(freezable); len(freezable) > 1 {
			t.Errorf("running backups may freeze %v", freezable)
		}
		for _, at := range j.Targets {
			claims = append(claims, all[at.Repository].Claim)
		}
		mu.Lock()
		defer mu.Unlock()
		groups = append(groups, strings.Join(claims, "+"))
	})
	w.lead(fencing.Epoch{})
	for claim, node := range map[string]string{"data-0": "agent", "log-0": "agent", "data-1": "agent", "both": "agent", "data-2": "server"} {
		w.provision(claim, node, "old")
	}
	must(t, w.api.Tracker().Add(replicaPod("db-0", "agent", "data-0", "log-0", "both")),
		w.api.Tracker().Add(replicaPod("db-1", "agent", "data-1", "both")), w.api.Tracker().Add(replicaPod("db-2", "server", "data-2")))
	var running sync.WaitGroup
	for name, claims := range map[string][]string{"all": nil, "one": {"shop/data-1"}} {
		running.Go(func() {
			set, err := w.Backup(t.Context(), operation.BackupRequest{Name: name, To: w.dir, Claims: claims}, nil)
			if err != nil || len(set.Lacking) > 0 {
				t.Errorf("set %s lacks %v: %v", name, set.Lacking, err)
			}
		})
	}
	running.Wait()
	slices.Sort(groups)
	if got, want := fmt.Sprint(groups), "[shop/both shop/data-0+shop/log-0 shop/data-1 shop/data-1 shop/data-2]"; got != want {
		t.Errorf("the groups are %s, want %s", got, want)
	}
}

func TestFreezeWaitsUntilPodsHaveRecovered(t *testing.T) {
	t.Parallel()
	replica := func(uid string) hook.Plan {
		return hook.Plan{UID: uid, Pause: hook.DefaultPause, ReplicaOf: []string{"db"}}
	}
	probed := hook.Plan{UID: "web", Pause: hook.DefaultPause, Probes: hook.Probes{Reset: 11 * time.Second}}
	for name, c := range map[string]struct {
		first, next hook.Plan
		method      string // "" for a job of an earlier leader
		jobErr      error
		waits       bool
	}{
		"after a freeze of a replica":     {first: replica("0"), next: replica("1"), method: "freeze", waits: true},
		"after a backup without a freeze": {first: replica("0"), next: replica("1"), method: "live"},
		"after a silent node":             {first: replica("0"), next: replica("1"), method: "live", jobErr: job.ErrUnreachable, waits: true},
		"after an earlier leader":         {first: replica("0"), next: replica("1"), waits: true},
		"the same replica":                {first: replica("0"), next: replica("0"), method: "freeze"},
		"the same pod with a probe":       {first: probed, next: probed, method: "hooks+freeze", waits: true},
		"another application":             {first: replica("0"), next: probed, method: "freeze"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var turns freezeTurns
			first := []hook.Plan{c.first}
			stored := map[string]repository.Record{}
			list := func(context.Context) (map[string]repository.Record, error) { return stored, nil }
			if c.method == "" {
				stored["data"] = repository.Record{Grant: &repository.Grant{Pods: first}}
			} else {
				release, err := turns.take(t.Context(), first, list)
				must(t, err)
				turns.end(first, job.Report{Copies: []job.Copied{{Backup: repository.Backup{Method: c.method}}}}, c.jobErr, 0)
				release()
			}
			taken := make(chan error, 1)
			go func() {
				_, err := turns.take(t.Context(), []hook.Plan{c.next}, list)
				taken <- err
			}()
			synctest.Wait()
			if waits := len(taken) == 0; waits != c.waits {
				t.Errorf("%s: waits is %v", name, waits)
			}
			must(t, <-taken)
		})
	}
}
