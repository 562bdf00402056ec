package namespace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

const podWithKey = `{containers: [{name: c, envFrom: [{secretRef: {name: key}}]}], volumes: [{name: d, persistentVolumeClaim: {claimName: data}}]}`

// shopObjects has the objects of the tests by a short name. A ' at the end of a name stands for a later object with that name.
var shopObjects = map[string]string{
	"app":      `deployments/shop/app {apiVersion: apps/v1, kind: Deployment, spec: {template: {spec: ` + podWithKey + `}}}`,
	"renamed'": `deployments/shop/renamed {apiVersion: apps/v1, kind: Deployment, spec: {template: {spec: ` + podWithKey + `}}}`,
	"tool":     `deployments/shop/tool {apiVersion: apps/v1, kind: Deployment}`,
	"key":      `secrets/shop/key {apiVersion: v1, kind: Secret}`,
	"leaked":   `secrets/shop/leaked {apiVersion: v1, kind: Secret}`,
	"rekeyed'": `secrets/shop/key {apiVersion: v1, kind: Secret, data: {word: bmV3}}`,
	"shell":    `pods/shop/shell {apiVersion: v1, kind: Pod}`,
	"guest":    `rolebindings/shop/guest {apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, subjects: [{kind: User, name: guest}]}`,
	"rights":   `rolebindings/shop/rights {apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, subjects: [{kind: ServiceAccount, name: default}]}`,
	"task":     `pods/shop/task {apiVersion: v1, kind: Pod, spec: {restartPolicy: Never}}`,
	"settings": `configmaps/shop/settings {apiVersion: v1, kind: ConfigMap}`,
	"job":      `jobs/shop/job {apiVersion: batch/v1, kind: Job, spec: {}}`,
	"data":     `persistentvolumeclaims/shop/data {apiVersion: v1, kind: PersistentVolumeClaim, spec: {volumeName: disk}}`,
	"waits'":   `persistentvolumeclaims/shop/data {apiVersion: v1, kind: PersistentVolumeClaim}`,
}

// historyOf reads lines "NAME AGE OBJECT…", the oldest first. A name that begins with "deleted" precedes a deletion.
func historyOf(t *testing.T, lines string, warn func(error)) *History {
	t.Helper()
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	var sources []Source
	states := map[string]State{}
	for line := range strings.Lines(lines) {
		words := strings.Fields(line)
		age, err := time.ParseDuration(words[1])
		if err != nil {
			t.Fatal(err)
		}
		s := Source{Name: words[0], Revision: int64(len(sources)), Created: now.Add(-age)}
		if strings.HasPrefix(s.Name, "deleted") {
			s.Ended = s.Created
		}
		state := State{Objects: []objects.Object{parse(t, "namespaces//shop").Object}}
		for _, name := range words[2:] {
			if name == "shop'" {
				state.Objects[0].SetUID("again")
				continue
			}
			text, found := shopObjects[name]
			if !found {
				text = shopObjects[strings.TrimSuffix(name, "'")]
			}
			o := parse(t, text).Object
			o.SetUID(types.UID(name))
			o.SetCreationTimestamp(metav1.NewTime(now.AddDate(0, strings.Count(name, "'")-2, 0)))
			state.Objects = append(state.Objects, o)
		}
		sources, states[s.Name] = append(sources, s), state
	}
	h := NewHistory("shop", sources, warn)
	h.read = func(_ context.Context, s Source) (State, error) {
		if s.Name == "damaged" {
			return State{}, errors.New("it is truncated")
		}
		return states[s.Name], nil
	}
	return h
}

func describeLast(last Last) string {
	var names []string
	for _, o := range last.Objects {
		if o.Namespace != "" {
			names = append(names, string(o.GetUID()))
		}
	}
	slices.Sort(names)
	text := last.Name + ": " + strings.Join(names, " ")
	for _, d := range last.Left {
		text += fmt.Sprintf("; left %v", d.Objects)
	}
	return text
}

func TestRestoreTakesTheStateBeforeTheLastLoss(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, history, live, want string }{
		{"deleted namespace", "noon 9h app key data\ndeleted 1m app key data settings", "", "deleted: app data key settings"},
		{"snapshots of what is left", "deleted 9h app key data\nnoon 6h job\nevening 1h", "", "deleted: app data key"},
		{"repeated restore", "morning 9h app key data leaked\ndeleted 1m app key data", "app' key' data'", "deleted: app data key"},
		{"no claim", "morning 9h tool settings\nnoon 3h tool settings\nevening 1h tool", "tool", "noon: settings tool"},
		{"nothing lost", "morning 9h tool\nnoon 3h tool settings", "tool settings", "noon: settings tool"},
		{"one by one", "deleted-1 9m app key data leaked\ndeleted-2 5m app key data\ndeleted-3 1m key data", "", "deleted-3: app data key leaked"},
		{
			"nothing starts or opens by time alone", "deleted-1 9m app key data leaked job guest shell\ndeleted-2 1m app key data", "",
			"deleted-2: app data key leaked; left [rolebinding.rbac.authorization.k8s.io/guest pod/shell]",
		},
		{"another application", "deleted-1 5m app key data tool\ndeleted-2 1m tool", "", "deleted-2: tool; left [deployment.apps/app secret/key persistentvolumeclaim/data]"},
		{"pauses do not add up", "deleted-1 25m tool leaked settings\ndeleted-2 12m tool settings\ndeleted-3 1m tool", "", "deleted-3: settings tool; left [secret/leaked]"},
		{"earlier namespace", "deleted-1 5m app key data\ndeleted-2 1m shop' settings", "", "deleted-2: settings; left [deployment.apps/app secret/key persistentvolumeclaim/data]"},
		{"shell after the loss", "deleted-1 9h app key data\ndeleted-2 1m data shell", "data", "deleted-2: app data key shell"},
		{"revocation after the loss", "deleted 9h tool guest key\nnoon 3h tool guest", "tool", "deleted: guest key tool"},
		{"new password", "deleted-1 9h app key data\ndeleted-2 1m app' rekeyed' data", "app' data", "deleted-2: app' data rekeyed'; left [secret/key]"},
		{"intended deletion", "deleted-1 9h app key data leaked\ndeleted-2 1m app key data", "", "deleted-2: app data key; left [secret/leaked]"},
		{"key of a running pod", "deleted-1 9h app key data leaked\ndeleted-2 1m app data leaked", "app data", "deleted-2: app data key leaked"},
		{"data after its workload", "deleted-1 9h app key data tool\ndeleted-2 1m data tool", "tool", "deleted-2: app data key tool"},
		{"what an uninstall has left", "deleted 9h app key data\nnoon 3h settings", "", "noon: app data key settings"},
		{"uninstalled beside another", "deleted-1 9h app data tool\ndeleted-2 1m data tool", "", "deleted-2: data tool; left [deployment.apps/app]"},
		{"renamed", "deleted-1 5m app renamed' key data\ndeleted-2 1m renamed' key data", "", "deleted-2: data key renamed'; left [deployment.apps/app]"},
		{"restored in between", "deleted-1 9m app key data leaked\ndeleted-2 1m app' key' data'", "", "deleted-2: app' data' key'; left [secret/leaked]"},
		{"installed again, and deleted", "deleted 9h app key data\nnoon 3h app' key' waits'", "", "noon: app' data key"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := historyOf(t, c.history, func(err error) { t.Error(err) })
			last, err := h.Last(t.Context(), func(o objects.Object) bool { return slices.Contains(strings.Fields(c.live), string(o.GetUID())) })
			if got := describeLast(last); err != nil || got != c.want {
				t.Errorf("got %q, %v; want %q", got, err, c.want)
			}
		})
	}
}

func TestUnreadableSnapshotIsNamedAndSkipped(t *testing.T) {
	t.Parallel()
	var warnings []error
	h := historyOf(t, "noon 9h app\ndamaged 1h app key", func(err error) { warnings = append(warnings, err) })
	last, err := h.Last(t.Context(), func(objects.Object) bool { return false })
	if err != nil || last.Name != "noon" || len(warnings) != 1 || !strings.Contains(warnings[0].Error(), "snapshot damaged") {
		t.Errorf("got snapshot %q, %v, and the warnings %v", last.Name, err, warnings)
	}
}

func TestLaterRestoreGenerationIsNewerThanHigherRevision(t *testing.T) {
	t.Parallel()
	h := NewHistory("shop", []Source{{Name: "replaced", Revision: 900}, {Name: "current", Epoch: 1, Revision: 200}}, nil)
	if h.sources[0].Name != "current" {
		t.Errorf("the newest snapshot is %s", h.sources[0].Name)
	}
}

func TestRestoreRepeatsNoTaskAndUndoesNoRevocation(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name             string
		guessed, existed bool
		prefer           copies.Preference
		kept             string // the object that exists
		want             string
	}{
		{"deleted application", true, true, copies.PreferNewest, "", "skips guest suspends job skips task"},
		{"application runs", true, true, copies.PreferNewest, "app", "skips guest skips rights suspends job skips task"},
		{"deleted namespace", true, false, copies.PreferNewest, "", "suspends job skips task"},
		{"named snapshot with its data", false, true, copies.PreferBackup, "", ""},
	} {
		last, err := historyOf(t, "deleted 1m guest rights app job task", nil).Last(t.Context(), func(objects.Object) bool { return false })
		if err != nil {
			t.Fatal(err)
		}
		r := &run{Request: Request{Namespace: "shop", Prefer: c.prefer}, state: last.State, app: appOf("shop", last.Objects)}
		r.state.IsGuessed = c.guessed
		if r.items, r.index, err = selectItems("shop", last.Objects); err != nil {
			t.Fatal(err)
		}
		if c.kept != "" {
			r.byUID[types.UID(c.kept)].outcome = Unchanged
		}
		r.withhold(c.existed)
		var got []string
		for _, it := range r.items {
			if it.outcome == Skipped {
				got = append(got, "skips", it.Name)
			}
			if field[bool](it.desired().Object, "spec", "suspend") {
				got = append(got, "suspends", it.Name)
			}
		}
		if text := strings.Join(got, " "); text != c.want {
			t.Errorf("%s: got %q, want %q", c.name, text, c.want)
		}
	}
}
