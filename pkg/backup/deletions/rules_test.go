package deletions

import (
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

var noon = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

func controlledBy(kind string) metav1.ObjectMeta {
	return metav1.ObjectMeta{OwnerReferences: []metav1.OwnerReference{{Kind: kind, Controller: new(true)}}}
}

func TestEffectsOfWrites(t *testing.T) {
	const helm = "secrets/a/sh.helm.release.v1.a.v1"
	hook := metav1.ObjectMeta{Annotations: map[string]string{"helm.sh/hook": "pre-delete"}}
	withAddress := &corev1.Service{Status: corev1.ServiceStatus{LoadBalancer: corev1.LoadBalancerStatus{Ingress: []corev1.LoadBalancerIngress{{}}}}}
	withStatus := deployment(1)
	withStatus.Status.Replicas = 1
	for name, c := range map[string]struct {
		path          string
		before, after any
		want          effect
	}{
		"secret":                  {"secrets/a/b", secret("a"), nil, deletedMajor},
		"secret of an operator":   {"secrets/a/b", &corev1.Secret{ObjectMeta: controlledBy("Certificate")}, nil, none},
		"secret of a hook":        {"secrets/a/b", &corev1.Secret{ObjectMeta: hook}, nil, none},
		"claim with a finalizer":  {"persistentvolumeclaims/a/b", claim("v", metav1.ObjectMeta{}), claim("v", deleting), deletedMajor},
		"end of that deletion":    {"persistentvolumeclaims/a/b", claim("v", deleting), nil, none},
		"claim of a StatefulSet":  {"persistentvolumeclaims/a/b", claim("v", controlledBy("StatefulSet")), nil, deletedMajor},
		"ephemeral claim":         {"persistentvolumeclaims/a/b", claim("v", controlledBy("Pod")), nil, none},
		"bare pod":                {"pods/a/b", &corev1.Pod{}, &corev1.Pod{ObjectMeta: deleting}, deletedMajor},
		"finished pod":            {"pods/a/b", &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodSucceeded}}, nil, none},
		"pod of a controller":     {"pods/a/b", &corev1.Pod{ObjectMeta: controlledBy("ReplicaSet")}, nil, none},
		"old ReplicaSet":          {"replicasets/a/b", &appsv1.ReplicaSet{ObjectMeta: controlledBy("Deployment")}, nil, none},
		"job":                     {"jobs/a/b", &batchv1.Job{}, nil, none},
		"CronJob":                 {"cronjobs/a/b", &batchv1.CronJob{}, nil, deletedMajor},
		"service":                 {"services/specs/a/b", &corev1.Service{}, nil, deletedMinor},
		"namespace":               {"namespaces/a", &corev1.Namespace{}, &corev1.Namespace{ObjectMeta: deleting}, deletedNamespace},
		"custom resource":         {"a.io/bs/a/b", custom("B", nil), custom("B", map[string]any{"deletionTimestamp": noon}), deletedCustom},
		"helm uninstall":          {helm, release("failed"), release("uninstalling"), deletedMajor},
		"history of uninstall":    {helm, release("uninstalling"), release("uninstalled"), none},
		"old revision":            {helm, release("superseded"), nil, none},
		"current revision":        {helm, release("deployed"), nil, deletedMajor},
		"new secret":              {"secrets/a/b", nil, secret("a"), changed},
		"new password":            {"secrets/a/b", secret("a"), secret("b"), changed},
		"secret encrypted again":  {"secrets/a/b", secret("a"), secret("a"), none},
		"update":                  {"deployments/a/b", deployment(1), deployment(2), changed},
		"status of a Deployment":  {"deployments/a/b", deployment(1), withStatus, none},
		"status of a Service":     {"services/specs/a/b", withAddress, &corev1.Service{}, none},
		"new pod of a controller": {"pods/a/b", nil, &corev1.Pod{ObjectMeta: controlledBy("ReplicaSet")}, none},
		"binding":                 {"persistentvolumeclaims/a/b", claim("", metav1.ObjectMeta{}), claim("v", metav1.ObjectMeta{}), bound},
	} {
		var w write
		w.Ref, _ = objects.ParseKey(registryPrefix + c.path)
		if c.before != nil {
			w.before = encode(c.path, c.before)
		}
		if c.after != nil {
			w.after = encode(c.path, c.after)
		}
		got, _ := w.deletion()
		if got == none {
			got = w.change()
		}
		if !isWatched(w.Ref) {
			got = none
		}
		if got != c.want {
			t.Errorf("%s has effect %d, want %d", name, got, c.want)
		}
	}
}

func TestBurstsBeginBeforeTheirFirstDeletion(t *testing.T) {
	type step struct {
		second int
		effect effect
		key    string
	}
	var endless []step
	for i := range 6 {
		endless = append(endless, step{i * 50, deletedMinor, fmt.Sprint(i)})
	}
	for name, c := range map[string]struct {
		steps []step // the first has revision 1
		want  []int64
	}{
		"one command":         {[]step{{0, deletedMinor, "ingress"}, {0, deletedMajor, "web"}, {35, deletedMajor, "claim"}}, []int64{0}},
		"a pause":             {[]step{{0, deletedMajor, "web"}, {61, deletedMajor, "claim"}}, []int64{0, 1}},
		"only minor objects":  {[]step{{0, deletedMinor, "ingress"}}, nil},
		"an unrelated change": {[]step{{0, deletedMinor, "ingress"}, {0, changed, "lock"}, {0, deletedMajor, "web"}}, []int64{0}},
		"an update before":    {[]step{{0, deletedMinor, "old"}, {1, changed, "web"}, {9, deletedMajor, "db"}, {9, deletedMajor, "web"}}, []int64{2}},
		"deleted twice":       {[]step{{0, deletedMajor, "db"}, {1, changed, "db"}, {2, deletedMajor, "db"}}, []int64{0, 2}},
		"then the namespace":  {[]step{{0, deletedMajor, "db"}, {1, changed, "new"}, {2, deletedNamespace, "ns"}}, []int64{0, 2}},
		"no pause for long":   {append(endless, step{251, deletedMajor, "db"}), []int64{4}},
	} {
		var s series
		for i, step := range c.steps {
			e := event{key: step.key, effect: step.effect, revision: int64(i + 1), at: noon.Add(time.Duration(step.second) * time.Second)}
			if e.effect >= deletedMinor {
				s = s.add(e)
			} else {
				s.open(e.at).note(e)
			}
		}
		var got []int64
		for _, b := range s.waiting() {
			got = append(got, b.base())
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: snapshots of the revisions %v, want %v", name, got, c.want)
		}
	}
}

func TestRateAllowsAFewAtOnce(t *testing.T) {
	var r rate
	for left := allowance; left > 0; left-- {
		if r.available(noon) != left || r.next().After(noon) {
			t.Fatalf("%d are available at %v, want %d now", r.available(noon), r.next(), left)
		}
		r = r.after(noon, 1)
	}
	if r.available(noon) != 0 || !r.next().Equal(noon.Add(interval)) || r.available(r.next()) != 1 {
		t.Errorf("the next snapshot is allowed at %v", r.next())
	}
	if wait := r.after(noon, 1<<30).next().Sub(noon); wait <= interval || wait > maxBurst {
		t.Errorf("a huge snapshot delays the next one by %v", wait)
	}
}

func entry(namespace, volume string, age, claimAge time.Duration) Entry {
	at := noon.Add(-age)
	return Entry{Name: volume, Namespace: namespace, Created: at, Ended: at, Claims: []Claim{{Volume: volume, Created: at.Add(-claimAge)}}}
}

func namesOf(list []Entry) (names []string) {
	for _, e := range list {
		names = append(names, e.Name)
	}
	return names
}

func TestSnapshotStaysWhileItsDataDoes(t *testing.T) {
	list := []Entry{entry("a", "gone", 9*week, 0), entry("a", "awaited", 9*week, 0), entry("a", "trash", 9*week, 0), entry("a", "young", week-1, 0)}
	d := data{needs: map[string]need{"awaited": awaited, "trash": inTrash}, isComplete: true}
	p := policy{now: noon, keep: week, limit: maxBytes}
	if got := namesOf(outdated(list, d, p)); !slices.Equal(got, []string{"gone"}) {
		t.Errorf("deleted %v", got)
	}
	d.isComplete = false
	if got := namesOf(outdated(list, d, p)); got != nil {
		t.Errorf("deleted %v while a node is silent", got)
	}
}

func TestChurnDisplacesNoSnapshotOfAnother(t *testing.T) {
	for name, c := range map[string]struct {
		namespaceOf func(int) string
		victim      Entry
	}{
		"one tenant":            {func(int) string { return "tenant" }, entry("shop", "victim", 6*24*time.Hour, time.Minute)},
		"a namespace each time": {func(i int) string { return fmt.Sprint("test-", i) }, entry("shop", "victim", 6*24*time.Hour, week)},
	} {
		list, d := []Entry{c.victim}, data{needs: map[string]need{}, isComplete: true}
		for i := range 16_800 {
			list = append(list, entry(c.namespaceOf(i), fmt.Sprint(i), time.Hour, time.Minute))
			d.needs[fmt.Sprint(i)] = inTrash
		}
		d.needs["0"], d.needs["16000"] = awaited, unneeded
		list[2].Size = 1 << 30
		gone := namesOf(outdated(list, d, policy{now: noon, keep: week, limit: maxBytes}))
		if left := len(list) - len(gone); left > maxBytes/minCost || left < maxBytes/minCost/2 {
			t.Errorf("%s: %d snapshots are left", name, left)
		}
		if gone[0] != "16000" || slices.Contains(gone, "victim") || slices.Contains(gone, "0") || slices.Contains(gone, "16799") {
			t.Errorf("%s: the wrong snapshots go, beginning with %v", name, gone[:3])
		}
	}
}
