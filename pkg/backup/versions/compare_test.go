package versions

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// pod returns the spec of a pod whose container writes to the claim data.
func pod(image string) string {
	const volumes = `[{name: d, persistentVolumeClaim: {claimName: data}}]`
	return fmt.Sprintf(`{volumes: %s, containers: [{name: c, image: %q, volumeMounts: [{name: d}]}]}`, volumes, image)
}

func claim(name, uid, volume string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s, uid: %s}, spec: {volumeName: %s}}`, name, uid, volume)
}

func workload(kind, name, spec string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {name: %s}, spec: {template: {spec: %s}}}`, kind, name, spec)
}

func deployment(image string) string { return workload("Deployment", "app", pod(image)) }

func barePod(name, spec string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %s}, spec: %s}`, name, spec)
}

func owned(object, version, kind, name string) string {
	owner := fmt.Sprintf("metadata: {ownerReferences: [{apiVersion: %s, kind: %s, name: %s, controller: true}], ", version, kind, name)
	return strings.Replace(object, "metadata: {", owner, 1)
}

func finished(pod string) string {
	return strings.Replace(pod, "spec:", "status: {phase: Succeeded}, spec:", 1)
}

func parse(t *testing.T, texts []string) (list []objects.Object) {
	t.Helper()
	for _, text := range texts {
		u := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(text), u); err != nil {
			t.Fatal(text, err)
		}
		ref := objects.Ref{Resource: strings.ToLower(u.GetKind()) + "s", Namespace: "shop", Name: u.GetName()}
		list = append(list, objects.Object{Ref: ref, Unstructured: u})
	}
	return list
}

func TestOnlyImagesThatWroteToTheSameDataCount(t *testing.T) {
	t.Parallel()
	type s = []string
	data := claim("data", "first", "pv")
	change := func(text, from, to string) string { return strings.Replace(text, from, to, 1) }
	set := func(image string) string {
		return change(workload("StatefulSet", "db", fmt.Sprintf(`{containers: [{name: c, image: %q, volumeMounts: [{name: data}]}]}`, image)),
			"spec: {", "spec: {volumeClaimTemplates: [{metadata: {name: data}}], ")
	}
	replicas := s{claim("data-db-0", "zero", "pv0"), claim("data-db-1", "one", "pv1"), claim("data-db-old-0", "other", "pv2")}
	cron := func(image string) string {
		return `{apiVersion: batch/v1, kind: CronJob, metadata: {name: task}, spec: {jobTemplate: {spec: {template: {spec: ` + pod(image) + `}}}}}`
	}
	instance := func(name, image string) string {
		return owned(barePod(name, pod(image)), "db.example/v1", "Cluster", "db")
	}
	withContainer := func(object, list, container string) string { return change(object, "containers: [", list+container) }
	initial := func(image string) string {
		return withContainer(deployment("web:1"), "initContainers: [", `{name: i, image: "`+image+`", volumeMounts: [{name: d}]}], containers: [`)
	}
	injected := func(image string) string {
		replica := owned(barePod("app-x", pod("app:1")), "apps/v1", "DaemonSet", "app")
		return withContainer(replica, "containers: [", `{name: proxy, image: "`+image+`", volumeMounts: [{name: d}]}, `)
	}
	daemon := workload("DaemonSet", "app", pod("app:1"))
	member := func(image string) string { return owned(barePod("app-x", pod(image)), "apps/v1", "DaemonSet", "app") }
	revision := func(image string) string {
		return owned(workload("ReplicaSet", "app-old", pod(image)), "apps/v1", "Deployment", "app")
	}
	readOnly := func(image, in string) string { return change(deployment(image), in+"}", in+", readOnly: true}") }
	const updated = "shop/app (Deployment): app:1 on claim data, later used by app:2"
	old := s{data, deployment("app:1")}
	for name, c := range map[string]struct {
		saved s
		later []s
		want  string
	}{
		"updated":             {old, []s{{data, deployment("app:2"), revision("app:1")}}, updated},
		"nothing later":       {old, nil, ""},
		"unchanged":           {old, []s{{data, deployment("docker.io/library/app:1")}}, ""},
		"update undone":       {old, []s{{data, deployment("app:1"), revision("app:2")}, {data, deployment("app:2")}}, ""},
		"deleted since":       {old, []s{{}, {data}, {data, deployment("app:2")}}, updated},
		"shell after that":    {old, []s{{data, barePod("shell", pod("busybox"))}, {data, deployment("app:1")}}, ""},
		"renamed":             {old, []s{{data, workload("StatefulSet", "new", pod("app:2"))}}, updated},
		"another claim":       {old, []s{{claim("data", "second", "other"), deployment("app:2")}}, ""},
		"claim was restored":  {old, []s{{claim("data", "second", "pv"), deployment("app:2")}}, updated},
		"read-only mount":     {s{data, readOnly("app:1", "{name: d")}, []s{{data, readOnly("app:2", "{name: d")}}, ""},
		"read-only volume":    {s{data, readOnly("app:1", "claimName: data")}, []s{{data, readOnly("app:2", "claimName: data")}}, ""},
		"without a claim":     {s{deployment("app:1")}, []s{{deployment("app:2")}}, ""},
		"injected sidecar":    {s{data, daemon, injected("proxy:1")}, []s{{data, daemon, injected("proxy:2")}}, ""},
		"container was added": {s{data, deployment("web:1")}, []s{{data, initial("app:2")}}, ""},
		"init container":      {s{data, initial("app:1")}, []s{{data, initial("app:2")}}, updated},
		"another product": {
			old, []s{{data, workload("Deployment", "new", pod("fork:9"))}, old}, "shop/app (Deployment): app:1 on claim data, later used by fork:9",
		},
		"claim templates": {
			append(s{set("db:1")}, replicas...), []s{append(s{set("db:2")}, replicas...)},
			"shop/db (StatefulSet): db:1 on claims data-db-0, data-db-1, later used by db:2",
		},
		"one of two writers": {
			s{data, deployment("app:1"), cron("app:1")}, []s{{data, deployment("app:1"), cron("app:2")}},
			"shop/task (CronJob): app:1 on claim data, later used by app:2",
		},
		"bare pod": {
			s{data, barePod("one", pod("app:1"))}, []s{{data, barePod("two", pod("app:2"))}}, "shop/one (Pod): app:1 on claim data, later used by app:2",
		},
		"finished pod": {s{data, finished(barePod("one", pod("app:1")))}, []s{{data, barePod("one", pod("app:2"))}}, ""},
		"operator": {
			s{data, instance("db-1", "db:1")}, []s{{data, instance("db-1", "db:2"), finished(instance("init", "db:1"))}},
			"shop/db (Cluster): db:1 on claim data, later used by db:2",
		},
		"saved during a rollout": {
			s{data, daemon, member("app:0")}, []s{{data, daemon, member("app:1")}}, "shop/app (DaemonSet): app:0 on claim data, later used by app:1",
		},
	} {
		var later [][]objects.Object
		for _, texts := range c.later {
			later = append(later, parse(t, texts))
		}
		if got := fmt.Sprint(Compare(parse(t, c.saved), later, nil)); got != "["+c.want+"]" {
			t.Errorf("%s: got %s, want %q", name, got, c.want)
		}
		if got := Compare(parse(t, c.saved), later, func(Claim) bool { return false }); got != nil {
			t.Errorf("%s: got %s although the data goes back", name, got)
		}
	}
}

func TestHintNamesOnlyChoicesThatWork(t *testing.T) {
	t.Parallel()
	for want, e := range map[string]Error{
		"add --back to take the data back too, or --keep-newer-data":          {BackFlag: "--back"},
		"replace shop/data, so restore a later snapshot, or add --keep-newer": {BackFlag: "--back", WithoutBackup: []string{"shop/data"}},
		"run kelp snapshot restore x with --back":                             {BackFlag: "--back", Command: "kelp snapshot restore x"},
	} {
		if !strings.Contains(e.Hint(), want) {
			t.Errorf("got %q, want %q", e.Hint(), want)
		}
	}
}
