package manifests

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
)

const fastClass = "StorageClass default/fast"

func TestRejectedManifestWaitsForAChange(t *testing.T) {
	reject := func(f *fixture) {
		f.cluster.errors[fastClass] = &rejection{reason: "parameters: field is immutable", version: f.cluster.objects[fastClass]}
	}
	for name, change := range map[string]func(*fixture){
		"of the file":   func(f *fixture) { f.write("storage.yaml", "StorageClass/fast=3") },
		"of the object": func(f *fixture) { delete(f.cluster.objects, fastClass) },
		"of its Addon":  func(f *fixture) { delete(f.cluster.stored, "storage.one") },
		"for ten minutes": func(f *fixture) {
			last := f.reconciler.rejected["storage.yaml"]
			last.retry = time.Now().Add(-time.Second)
			f.reconciler.rejected["storage.yaml"] = last
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.write("storage.yaml", "StorageClass/fast=1")
			f.pass()
			f.write("storage.yaml", "StorageClass/fast=2")
			reject(f)
			if f.pass() || !f.reconciler.checksObjects() {
				t.Error("a rejected object is retried without a change")
			}
			f.wantReports("storage.yaml Failed: storage.yaml: document 1, line 2: " + fastClass + ": parameters: field is immutable")
			if f.pass(); len(f.cluster.requests) > 0 {
				t.Errorf("requests without a change: %v", f.cluster.requests)
			}
			delete(f.cluster.errors, fastClass)
			change(f)
			if f.pass() || len(f.cluster.requests) == 0 || f.reconciler.checksObjects() {
				t.Errorf("after the change: requests %v", f.cluster.requests)
			}
			if a := f.cluster.stored["storage.one"]; a.State != apis.AddonApplied {
				t.Errorf("the addon is %+v", a)
			}
		})
	}
}

func TestObjectIsCreatedAfterTheOldOneIsGone(t *testing.T) {
	f := newFixture(t)
	f.write("job.yaml", "Job/migrate=1", "ConfigMap/a=1")
	f.cluster.errors["Job default/migrate"] = errDeleting
	if !f.pass() {
		t.Error("no retry while the old object is being deleted")
	}
	if a := f.cluster.stored["job.one"]; a.State != apis.AddonApplying || a.Message == "" {
		t.Errorf("the addon is %+v", a)
	}
	if !f.pass() || len(f.cluster.requests) == 0 {
		t.Error("no second attempt")
	}
	clear(f.cluster.errors)
	if f.pass() {
		t.Error("retry after everything was applied")
	}
	f.wantObjects("ConfigMap a=1", "Job migrate=1")
	f.wantReports("job.yaml Applied: 2 objects, 0 pruned")
}

func TestDeletedManifestIsNoLongerChecked(t *testing.T) {
	f := newFixture(t)
	f.write("storage.yaml", "StorageClass/fast=1")
	f.cluster.errors[fastClass] = &rejection{reason: "parameters: field is immutable"}
	f.pass()
	delete(f.cluster.errors, fastClass)
	f.write("storage.yaml")
	if f.pass() || f.reconciler.checksObjects() {
		t.Error("the objects of a deleted manifest are still checked")
	}
}
