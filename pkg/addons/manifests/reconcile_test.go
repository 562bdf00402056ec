package manifests

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/kelp-project/kelp/pkg/apis"
)

func TestClusterFollowsChangesOfFile(t *testing.T) {
	f := newFixture(t)
	f.write("apps/web.yaml", "ConfigMap/a=1", "ConfigMap/b=1")
	if f.pass() {
		t.Error("retry after everything was applied")
	}
	f.wantObjects("ConfigMap a=1", "ConfigMap b=1")
	f.wantReports("apps/web.yaml Applied: 2 objects, 0 pruned")
	f.pass()
	f.wantReports()
	if len(f.cluster.requests) > 0 {
		t.Errorf("requests without a change: %v", f.cluster.requests)
	}

	f.write("apps/web.yaml", "ConfigMap/a=2")
	f.pass()
	f.wantObjects("ConfigMap a=2")
	f.wantReports("apps/web.yaml Applied: 1 objects, 1 pruned")

	f.write("apps/web.yaml")
	f.pass()
	f.wantObjects()
	if len(f.cluster.stored) > 0 {
		t.Errorf("addons remain: %v", f.cluster.stored)
	}
}

func TestChangesWhileStoppedAreApplied(t *testing.T) {
	f := newFixture(t)
	f.write("gone.yaml", "ConfigMap/gone=1")
	f.write("kept.yaml", "ConfigMap/kept=1", "ConfigMap/dropped=1")
	f.write("same.yaml", "ConfigMap/same=1")
	f.pass()
	f.restart()
	f.write("gone.yaml")
	f.write("kept.yaml", "ConfigMap/kept=2")
	delete(f.cluster.objects, "ConfigMap default/same") // with kubectl
	f.pass()
	f.wantObjects("ConfigMap kept=2", "ConfigMap same=1")
	f.wantReports("kept.yaml Applied: 1 objects, 1 pruned")
}

func TestObjectsAreAppliedAndDeletedInDependencyOrder(t *testing.T) {
	f := newFixture(t)
	f.write("a.yaml", "Deployment/web=1", "APIService/v1=1", "ConfigMap/c=1")
	f.write("b.yaml", "Service/web=1", "Widget/w=1", "Namespace/shop=1")
	f.pass()
	f.cluster.requests[2], f.cluster.requests[3] = max(f.cluster.requests[2], f.cluster.requests[3]), min(f.cluster.requests[2], f.cluster.requests[3]) // same phase
	want := []string{"+Namespace", "+ConfigMap", "+Widget", "+Service", "+Deployment", "+APIService"}
	if diff := cmp.Diff(want, f.cluster.requests); diff != "" {
		t.Errorf("applied objects of both files (-want +got):\n%s", diff)
	}
	f.write("a.yaml", "ConfigMap/c=1")
	f.write("b.yaml", "Service/web=1")
	f.pass()
	removed := slices.DeleteFunc(f.cluster.requests, func(s string) bool { return s[0] == '+' })
	if diff := cmp.Diff([]string{"-APIService", "-Deployment", "-Widget", "-Namespace"}, removed); diff != "" {
		t.Errorf("deleted objects (-want +got):\n%s", diff)
	}
}

func TestInvalidFileDoesNotBlockOthersAndPrunesNothing(t *testing.T) {
	f := newFixture(t)
	f.write("broken.yaml", "ConfigMap/a=1", "ConfigMap/b=1")
	f.write("whole.yaml", "ConfigMap/c=1")
	f.pass()
	f.write("broken.yaml", "ConfigMap/a=2", "kind: {")
	f.write("whole.yaml", "ConfigMap/c=2")
	if f.pass() {
		t.Error("an invalid file is retried although it has not changed")
	}
	f.wantObjects("ConfigMap a=2", "ConfigMap b=1", "ConfigMap c=2")
	if a := f.cluster.stored["broken.one"]; a.State != apis.AddonFailed || !strings.HasPrefix(a.Message, "broken.yaml: document 2, line 6: ") || len(a.Objects) != 2 {
		t.Errorf("the addon is %+v", a)
	}
	f.pass()
	f.wantReports() // the same error is not reported again
	if len(f.cluster.requests) > 0 {
		t.Errorf("requests for an invalid file that has not changed: %v", f.cluster.requests)
	}
	f.write("broken.yaml", "ConfigMap/a=3")
	if f.pass() {
		t.Error("retry after the file was corrected")
	}
	f.wantObjects("ConfigMap a=3", "ConfigMap c=2")
}

func TestObjectsOfUnknownKindDoNotCutOffOtherErrors(t *testing.T) {
	f := newFixture(t)
	var objects []string
	for i := range maxProblems + 1 {
		objects = append(objects, fmt.Sprintf("Widget/w%d=1", i))
		f.cluster.errors[fmt.Sprintf("Widget default/w%d", i)] = &meta.NoKindMatchError{}
	}
	f.cluster.errors["ConfigMap default/last"] = errors.New("a mistake")
	f.write("web.yaml", append(objects, "ConfigMap/last=1")...)
	f.pass()
	if reports := strings.Join(f.cluster.reports, "\n"); !strings.Contains(reports, "a mistake") {
		t.Errorf("got %s", reports)
	}
}

func TestRejectedObjectIsRetried(t *testing.T) {
	f := newFixture(t)
	f.write("web.yaml", "ConfigMap/a=1", "Widget/one=1", "Widget/two=1")
	f.cluster.errors["Widget default/one"] = errors.New("no matches for kind")
	f.cluster.errors["Widget default/two"] = errors.New("no matches for kind")
	if !f.pass() {
		t.Error("no retry of a rejected object")
	}
	f.wantObjects("ConfigMap a=1")
	f.wantReports("web.yaml Failed: web.yaml: document 2, line 6: Widget default/one: no matches for kind\nweb.yaml: document 3, line 10: Widget default/two: no matches for kind")
	clear(f.cluster.errors)
	f.pass()
	f.wantObjects("ConfigMap a=1", "Widget one=1", "Widget two=1")
	f.wantReports("web.yaml Applied: 3 objects, 0 pruned")
}

func TestFailedDeletionIsRetried(t *testing.T) {
	f := newFixture(t)
	f.write("web.yaml", "ConfigMap/a=1", "ConfigMap/b=1")
	f.write("gone.yaml", "ConfigMap/g=1")
	f.pass()
	f.cluster.errors["ConfigMap default/b"] = errors.New("rejected by a webhook")
	f.cluster.errors["ConfigMap default/g"] = errors.New("rejected by a webhook")
	f.write("web.yaml", "ConfigMap/a=1")
	f.write("gone.yaml")
	if !f.pass() {
		t.Error("no retry of a failed deletion")
	}
	clear(f.cluster.errors)
	f.restart()
	f.pass()
	f.wantObjects("ConfigMap a=1")
}

func TestObjectsCanMoveBetweenFiles(t *testing.T) {
	for name, files := range map[string][2]string{"to a later one": {"a.yaml", "b.yaml"}, "to an earlier one": {"b.yaml", "a.yaml"}} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.write(files[0], "ConfigMap/moves=1", "ConfigMap/stays=1")
			f.write(files[1], "ConfigMap/other=1")
			f.pass()
			f.write(files[0], "ConfigMap/stays=1")
			f.write(files[1], "ConfigMap/other=1", "ConfigMap/moves=2")
			f.pass()
			f.wantObjects("ConfigMap moves=2", "ConfigMap other=1", "ConfigMap stays=1")
			for _, said := range f.cluster.reports {
				if strings.Contains(said, "also in") {
					t.Error(said)
				}
			}
		})
	}
	t.Run("with the file", func(t *testing.T) {
		f := newFixture(t)
		f.write("old.yaml", "ConfigMap/a=1")
		f.pass()
		f.write("new.yaml", "ConfigMap/a=1")
		f.write("old.yaml")
		f.pass()
		f.wantObjects("ConfigMap a=1")
		if slices.ContainsFunc(f.cluster.requests, func(s string) bool { return s[0] == '-' }) {
			t.Errorf("the object was deleted and created again: %v", f.cluster.requests)
		}
	})
}

func TestObjectInTwoFilesIsReported(t *testing.T) {
	f := newFixture(t)
	f.write("a.yaml", "ConfigMap/x=1")
	f.write("b.yaml", "ConfigMap/x=2")
	f.pass()
	f.wantReports(
		"a.yaml Applied: ConfigMap default/x is also in b.yaml; the last applied file wins",
		"b.yaml Applied: ConfigMap default/x is also in a.yaml; the last applied file wins",
	)
	f.write("b.yaml")
	f.pass()
	if _, there := f.cluster.objects["ConfigMap default/x"]; !there {
		t.Error("the object was pruned with one of its two files")
	}
}

func TestSkippedFileIsIgnored(t *testing.T) {
	f := newFixture(t)
	f.write("web.yaml", "ConfigMap/a=1")
	f.pass()
	f.write("web.yaml.skip", "")
	f.write("web.yaml", "ConfigMap/b=1")
	if f.pass() {
		t.Error("retry of a skipped file")
	}
	f.wantObjects("ConfigMap a=1")
	f.wantReports("web.yaml Skipped: 1 objects, 0 pruned")
	f.write("web.yaml.skip")
	f.pass()
	f.wantObjects("ConfigMap b=1")

	f.write("web.yaml.skip", "")
	f.pass()
	f.write("web.yaml")
	f.pass()
	f.wantObjects("ConfigMap b=1")
}

// The CustomResourceDefinition of Addons is one of the packaged manifests.
func TestUserManifestsWaitForDefinitionOfAddons(t *testing.T) {
	user := newFixture(t)
	user.write("web.yaml", "ConfigMap/a=1")
	leader := user.server("two")
	leader.usePackaged()
	user.cluster.err = apierrors.NewNotFound(apis.Addons.GroupResource(), "any")
	if !user.pass() || !leader.pass() {
		t.Error("no retry without the definition of Addons")
	}
	if _, there := user.cluster.objects["CustomResourceDefinition.apiextensions.k8s.io default/addons.kelp.io"]; !there {
		t.Errorf("the definition of Addons was not applied: %v", user.cluster.objects)
	}
	if _, there := user.cluster.objects["ConfigMap default/a"]; there {
		t.Error("an object was created before its Addon")
	}
	user.cluster.err = nil
	if user.pass() || leader.pass() {
		t.Error("retry after everything was applied")
	}
	if len(user.cluster.stored["coredns"].Objects) == 0 || len(user.cluster.stored["web.one"].Objects) != 1 {
		t.Errorf("addons %v", user.cluster.stored)
	}
}

func TestAddonDoesNotRepeatAValueThatIsNoYAML(t *testing.T) {
	f := newFixture(t)
	f.write("secret.yaml", "pw: *hunter2", "pw: {{ hunter2 }}")
	f.pass()
	if got := f.cluster.stored["secret.one"].Message; strings.Contains(got, "hunter2") || !strings.Contains(got, "unknown anchor") || !strings.Contains(got, "document 2") {
		t.Errorf("the message is %q", got)
	}
}
