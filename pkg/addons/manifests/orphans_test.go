package manifests

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

const (
	dataClaim     = "PersistentVolumeClaim/data=1"
	keptDataClaim = "PersistentVolumeClaim data=1"
)

// withBoundClaim returns a server whose file db.yaml has a bound claim, a pending claim and a workload.
func withBoundClaim(t *testing.T) *fixture {
	f := newFixture(t)
	f.cluster.holding = []Ref{{Kind: claimKind, Namespace: "default", Name: "data"}}
	f.write("db.yaml", dataClaim, "PersistentVolumeClaim/pending=1", "Deployment/db=1")
	f.pass()
	return f
}

func TestBoundClaimIsOrphanedUntilFileContainsItAgain(t *testing.T) {
	for name, c := range map[string]struct {
		remove func(*fixture)
		states []string
	}{
		"the file is deleted": {func(f *fixture) { f.write("db.yaml") }, []string{"db.one.orphaned=Orphaned"}},
		"the file is renamed": {func(f *fixture) {
			must(f.t, os.Rename(filepath.Join(f.dir, "db.yaml"), filepath.Join(f.dir, "db.yaml.bak")))
		}, []string{"db.one.orphaned=Orphaned"}},
		"the objects are removed": {func(f *fixture) { f.write("db.yaml", "# nothing") }, []string{"db.one.orphaned=Orphaned", "db.one=Applied"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := withBoundClaim(t)
			c.remove(f)
			for range 2 {
				if f.pass() {
					t.Error("the pass is incomplete")
				}
				f.wantObjects(keptDataClaim)
				f.wantStates(c.states...)
				f.restart()
			}
			f.write("db.yaml", dataClaim)
			f.pass()
			f.wantStates("db.one=Applied")
			f.write("db.yaml")
			f.pass()
			f.wantObjects(keptDataClaim)
			f.wantReports("db.yaml Orphaned: kept for the data of bound claims: PersistentVolumeClaim default/data")
		})
	}
}

func TestClaimThatMovesToOtherFileOrServerIsNotOrphaned(t *testing.T) {
	f := withBoundClaim(t)
	f.write("db.yaml")
	f.write("data.yaml", dataClaim)
	f.pass()
	f.wantStates("data.one=Applied")
	f.write("data.yaml")
	f.pass()
	other := f.server("two")
	other.write("data.yaml", dataClaim)
	other.pass()
	f.pass()
	f.wantStates("data.two=Applied")
}

func TestOnlyPersonDeletesOrphanedObjects(t *testing.T) {
	f := withBoundClaim(t)
	f.cluster.holding = append(f.cluster.holding, Ref{Kind: "Namespace", Name: "default"})
	f.write("db.yaml", dataClaim, "Namespace/default=1")
	f.pass()
	f.write("db.yaml", "Namespace/default=1")
	f.pass()
	f.write("db.yaml")
	f.pass()
	f.wantObjects("Namespace default=1", keptDataClaim)

	delete(f.cluster.objects, "PersistentVolumeClaim default/data")
	f.cluster.holding = nil
	f.pass()
	f.wantObjects("Namespace default=1")
	f.wantReports("db.yaml Orphaned: kept for the data of bound claims: Namespace default")
	delete(f.cluster.objects, "Namespace default")
	f.pass()
	f.wantStates()
}

func TestDeletionOfOrphanedAddonDeletesItsClaim(t *testing.T) {
	f := withBoundClaim(t)
	f.write("db.yaml")
	f.pass()
	_, err := deleteAddons(t.Context(), f.cluster, []string{"db.one.orphaned"})
	must(t, err)
	f.wantObjects()
	f.wantStates()
}

func TestNothingIsPrunedWhileClaimsAreUnknown(t *testing.T) {
	for _, documents := range [][]string{nil, {"# nothing"}} {
		t.Run("", func(t *testing.T) {
			f := withBoundClaim(t)
			f.cluster.unknown = errors.New("timeout")
			f.write("db.yaml", documents...)
			if !f.pass() {
				t.Error("no retry")
			}
			f.wantObjects("Deployment db=1", keptDataClaim, "PersistentVolumeClaim pending=1")
			f.cluster.unknown = nil
			f.pass()
			f.wantObjects(keptDataClaim)
		})
	}
}

func TestOrphanedChartKeepsItsValuesAndPolicies(t *testing.T) {
	f := newFixture(t)
	f.cluster.holding = []Ref{{Kind: "HelmChart", Namespace: "default", Name: "db"}}
	f.cluster.inputs = []Ref{{Kind: "HelmChartConfig", Namespace: "default", Name: "db"}}
	f.write("db.yaml", "HelmChart/db=1", "NetworkPolicy/db=1", "Ingress/db=1")
	f.write("a-values.yaml", "HelmChartConfig/db=1")
	f.pass()
	f.write("a-values.yaml")
	f.pass()
	f.wantObjects("HelmChart db=1", "Ingress db=1", "NetworkPolicy db=1")

	f.write("a-values.yaml", "HelmChartConfig/db=1")
	f.pass()
	f.write("a-values.yaml")
	f.write("db.yaml")
	f.pass()
	f.wantObjects("HelmChart db=1", "HelmChartConfig db=1", "NetworkPolicy db=1")
}

func TestPoliciesOfOtherFilesStayWithOrphanedChart(t *testing.T) {
	for name, c := range map[string]struct {
		namespace string
		left      []string // in the files of the policies
		want      []string
	}{
		"emptied":              {"default", nil, []string{"HelmChart db=1", "NetworkPolicy after=1", "NetworkPolicy before=1"}},
		"removed from a file":  {"default", []string{"ConfigMap/c=1"}, []string{"ConfigMap c=1", "HelmChart db=1"}},
		"of another namespace": {"shop", nil, []string{"HelmChart db=1"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.cluster.holding, f.cluster.releases = []Ref{{Kind: "HelmChart", Namespace: "default", Name: "db"}}, c.namespace
			f.write("a.yaml", "NetworkPolicy/before=1")
			f.write("db.yaml", "HelmChart/db=1")
			f.write("z.yaml", "NetworkPolicy/after=1")
			f.pass()
			f.write("a.yaml", c.left...)
			f.write("db.yaml")
			f.write("z.yaml", c.left...)
			f.pass()
			f.wantObjects(c.want...)
		})
	}
}

// writeCopy writes the copy of a packaged manifest, as the leader did some hours ago.
func (f *fixture) writeCopy(hours time.Duration) {
	f.write("addons-crd.yaml", "# a copy")
	then := time.Now().Add(-hours * time.Hour)
	must(f.t, os.Chtimes(filepath.Join(f.dir, "addons-crd.yaml"), then, then))
}

func TestEmptiedDirectoryKeepsAllObjects(t *testing.T) {
	for name, c := range map[string]struct {
		removed       []string
		then          func(*fixture)
		wantsDeletion bool
	}{
		"rm -rf dir/*":    {removed: []string{"addons-crd.yaml", "apps", "b.yaml"}},
		"with the record": {removed: []string{"addons-crd.yaml", "apps", "b.yaml", recordName}},
		"while kelp is stopped, and the leader writes new copies": {removed: []string{"addons-crd.yaml", "apps", "b.yaml"}, then: func(f *fixture) {
			f.restart()
			f.writeCopy(1)
		}},
		"the copies stay":    {removed: []string{"apps", "b.yaml"}, wantsDeletion: true},
		"another file stays": {removed: []string{"addons-crd.yaml", "apps"}, wantsDeletion: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.writeCopy(2)
			f.write("apps/web.yaml", "ConfigMap/a=1")
			f.write("b.yaml", "ConfigMap/b=1")
			f.pass()
			for _, file := range c.removed {
				must(t, os.RemoveAll(filepath.Join(f.dir, file)))
			}
			if c.then != nil {
				c.then(f)
			}
			f.pass()
			f.restart()
			f.pass()
			if _, exists := f.cluster.objects["ConfigMap default/a"]; exists == c.wantsDeletion {
				t.Errorf("the objects are %v", f.cluster.objects)
			}
			if !c.wantsDeletion {
				f.wantObjects("ConfigMap a=1", "ConfigMap b=1")
			}
		})
	}
}

func TestDirectoryThatIsEmptiedDuringPassKeepsAllObjects(t *testing.T) {
	f := newFixture(t)
	f.writeCopy(1)
	f.write("a.yaml", "ConfigMap/a=1")
	f.pass()
	f.write("a.yaml")
	files, err := f.reconciler.source.read()
	must(t, err)
	f.write("addons-crd.yaml")
	_, err = f.reconciler.reconcile(t.Context(), files)
	must(t, err)
	f.pass()
	f.wantObjects("ConfigMap a=1")
	f.wantStates("a.one=Orphaned")
}

func TestLeaderWritesCopiesToEmptiedDirectory(t *testing.T) {
	f := newFixture(t)
	f.usePackaged()
	f.pass()
	dir := f.reconciler.dir
	written, err := filepath.Glob(dir + "/*")
	must(t, err)
	for _, file := range written {
		must(t, os.Remove(file))
	}
	f.pass()
	if now, _ := filepath.Glob(dir + "/*"); len(now) == 0 || !slices.Equal(now, written) {
		t.Errorf("the directory has %q, want %q", now, written)
	}
}
