package copies

import (
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const (
	testVolume    = "pvc-11111111-1111-1111-1111-111111111111"
	testDirectory = testVolume + "_shop_db"
)

// factsWithVolume has the claim shop/db with a volume on a node.
func factsWithVolume(node string) Facts {
	pv := &corev1.PersistentVolume{}
	pv.Name = testVolume
	pv.Spec.Local = &corev1.LocalVolumeSource{}
	pv.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "shop", Name: "db", UID: "uid"}
	volumedir.Place(pv, node, "/storage/"+testDirectory)
	return Facts{
		Now: noon.Add(24 * time.Hour), Volumes: map[string]*corev1.PersistentVolume{testVolume: pv}, Claims: map[types.UID]bool{"uid": true},
		Nodes: map[string]Node{}, Servers: map[string]bool{"server": true},
	}
}

func inTrash(reason volumedir.Reason, movedTo string) Node {
	origin := volumedir.Origin{Claim: "shop/db", Reason: reason, MovedTo: movedTo}
	return Node{Trash: []job.Deleted{{Entry: volumedir.Entry{ID: "entry", Directory: testDirectory, Deleted: noon, Origin: origin}}}}
}

func TestOnlyNodesThatHadTheVolumeAreTrusted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		node   string
		change func(*Facts)
		want   State
	}{
		"its own node":  {"home", func(*Facts) {}, Usable},
		"a server":      {"server", func(*Facts) {}, Usable},
		"a stranger":    {"other", func(*Facts) {}, Unconfirmed},
		"a former node": {"other", func(f *Facts) { volumedir.AddFormerNode(f.Volumes[testVolume], "other") }, Usable},
		"an operation":  {"other", func(f *Facts) { f.Homes = map[string][]string{"shop/db": {"other"}} }, Usable},
		"a move to it":  {"other", func(f *Facts) { f.Nodes["home"] = inTrash(volumedir.VolumeMoved, "other") }, Usable},
		"another move":  {"other", func(f *Facts) { f.Nodes["home"] = inTrash(volumedir.VolumeMoved, "third") }, Unconfirmed},
		"a forged move": {"other", func(f *Facts) { f.Nodes["third"] = inTrash(volumedir.VolumeMoved, "other") }, Unconfirmed},
		"format 4":      {"other", func(f *Facts) { f.Nodes["home"] = inTrash(volumedir.VolumeMoved, "") }, Usable},
	} {
		f := factsWithVolume("home")
		f.Nodes[c.node] = inTrash(volumedir.ClaimDeleted, "")
		c.change(&f)
		got, _ := first(List(f)["shop/db"], func(other Copy) bool { return other.Node == c.node })
		if got.State != c.want {
			t.Errorf("%s: %q, want %q", name, got.State, c.want)
		}
	}
}

func TestDataOfLostNodeIsAsOldAsItsLastWrite(t *testing.T) {
	t.Parallel()
	f := factsWithVolume("home")
	returned := inTrash(volumedir.NodeLost, "")
	returned.Trash[0].Changed = noon.Add(-5 * time.Hour)
	f.Nodes["server"] = returned
	later := repository.Backup{ID: "later", Time: noon.Add(-time.Hour)}
	f.Repositories = map[string]repository.Record{"r": {Claim: "shop/db", Volume: testVolume, Shape: volumedir.Shape{Node: "home"}, Backups: []repository.Backup{later}}}
	if got := namesOf(List(f)["shop/db"]...); got != "later entry" {
		t.Errorf("the order is %q", got)
	}
}

func TestTargetOfMoveCountsWhileItIsDown(t *testing.T) {
	t.Parallel()
	f := factsWithVolume("home")
	f.Nodes["home"] = inTrash(volumedir.VolumeMoved, "other")
	f.Nodes["other"] = Node{Err: errors.New("no tunnel")}
	f.Nodes["unrelated"] = Node{Err: errors.New("no tunnel")}
	list := List(f)["shop/db"]
	if list[0].State != Unreachable || list[0].Node != "other" || len(f.Unasked("shop/db", list)) != 1 {
		t.Errorf("the copies are %v, and the errors %v", list, f.Unasked("shop/db", list))
	}
}

func TestReusedNameOfStaticVolumeGetsNoBackups(t *testing.T) {
	t.Parallel()
	for static, want := range map[bool]int{false: 1, true: 0} {
		f := factsWithVolume("home")
		if static {
			f.Volumes[testVolume].Annotations = map[string]string{volumedir.StaticAnnotation: "home"}
		}
		f.Repositories = map[string]repository.Record{"r": {Claim: "payroll/db", Volume: testVolume, Backups: []repository.Backup{{ID: "a"}}}}
		if got := List(f)["shop/db"]; len(got) != want {
			t.Errorf("static: %t: the claim has %v", static, got)
		}
	}
}
