package copies

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const day = 24 * time.Hour

// claimPast builds the facts about the claim shop/db. Its times are distances to the past.
type claimPast struct{ Facts }

// newClaimPast returns a claim that was created an hour ago, and has an empty volume.
func newClaimPast() *claimPast {
	p := &claimPast{factsWithVolume("home")}
	claim := &corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{VolumeName: testVolume}}
	claim.Name = "db"
	p.ClaimsByName = map[string]*corev1.PersistentVolumeClaim{"shop/db": claim}
	p.Repositories = map[string]repository.Record{}
	p.KeepDeleted = 7 * day
	p.createdAgain(time.Hour)
	return p
}

func (p *claimPast) claim() *corev1.PersistentVolumeClaim { return p.ClaimsByName["shop/db"] }

func (p *claimPast) createdAgain(ago time.Duration) {
	p.claim().CreationTimestamp = metav1.NewTime(p.Now.Add(-ago))
	volumedir.SetCreated(p.Volumes[testVolume], p.Now.Add(-ago))
}

// formerName returns the name of the PersistentVolume with a letter.
func formerName(letter string) string { return strings.ReplaceAll(testVolume, "1", letter) }

func (p *claimPast) formerVolume(letter, node string, created time.Duration) *corev1.PersistentVolume {
	pv := p.Volumes[testVolume].DeepCopy()
	pv.Name = formerName(letter)
	pv.Spec.ClaimRef.UID = "deleted"
	volumedir.Place(pv, node, "/storage/"+pv.Name+"_shop_db")
	volumedir.SetCreated(pv, p.Now.Add(-created))
	return pv
}

// deleted adds an entry to the trash of a node. The letter is its ID.
func (p *claimPast) deleted(letter, node string, created, deleted time.Duration) *job.Deleted {
	origin := volumedir.Origin{Claim: "shop/db", Reason: volumedir.ClaimDeleted, Shape: volumedir.ShapeOf(p.formerVolume(letter, node, created))}
	entry := volumedir.Entry{ID: letter, Origin: origin, Directory: formerName(letter) + "_shop_db", Deleted: p.Now.Add(-deleted)}
	trash := append(p.Nodes[node].Trash, job.Deleted{Entry: entry, Node: node, Bytes: -1, AgeSeconds: int64(deleted.Seconds())})
	p.Nodes[node] = Node{Trash: trash}
	return &trash[len(trash)-1]
}

func (p *claimPast) backedUp(letter string, created, ago time.Duration) {
	backup := repository.Backup{ID: letter, Set: "set-" + letter, Time: p.Now.Add(-ago), Bytes: 1}
	shape := volumedir.ShapeOf(p.formerVolume(letter, "home", created))
	p.Repositories[letter] = repository.Record{Name: letter, Volume: formerName(letter), Claim: "shop/db", Shape: shape, Backups: []repository.Backup{backup}}
}

func (p *claimPast) undeleted(letter string, created time.Duration) {
	volumedir.SetOrigin(p.Volumes[testVolume], formerName(letter))
	volumedir.SetCreated(p.Volumes[testVolume], p.Now.Add(-created))
}

func (p *claimPast) withoutClaim() {
	clear(p.ClaimsByName)
	clear(p.Volumes)
}

func (p *claimPast) ownedByPod(name string) {
	p.claim().OwnerReferences = []metav1.OwnerReference{{Kind: "Pod", Name: "app-0", Controller: new(true)}}
	p.claim().Name = name
}

func (p *claimPast) formers() []Former { return FormerVolumes(p.Facts, List(p.Facts))["shop/db"] }

// summary returns the letter and the kind of each former volume.
func (p *claimPast) summary() string {
	var parts []string
	for _, f := range p.formers() {
		parts = append(parts, fmt.Sprintf("%c %s", f.Origin[len("pvc-")], f.Kind))
	}
	return strings.Join(parts, ", ")
}

func TestFormerVolumesOfClaim(t *testing.T) {
	t.Parallel()
	const year, hour = 365 * day, time.Hour
	old := func(p *claimPast) *job.Deleted { return p.deleted("a", "home", year, 2*hour) }
	for name, c := range map[string]struct {
		past func(*claimPast)
		want string
	}{
		"a bad commit and its revert": {func(p *claimPast) { old(p) }, "a trash"},
		"an empty volume":             {func(p *claimPast) { old(p).Empty = true }, ""},
		"empty, on format 6":          {func(p *claimPast) { old(p).Bytes = 0 }, ""},
		"replaced data":               {func(p *claimPast) { old(p).Reason = volumedir.DataReplaced }, ""},
		"a volume of format 6":        {func(p *claimPast) { p.deleted("a", "home", 3*hour, 2*hour).Shape.OfVolume = volumedir.Metadata{} }, "a trash"},
		"a life of 23 hours":          {func(p *claimPast) { p.deleted("a", "home", 25*hour, 2*hour) }, ""},
		"a life of a day":             {func(p *claimPast) { p.deleted("a", "home", 26*hour, 2*hour) }, "a trash"},
		"a clock that was set back":   {func(p *claimPast) { p.deleted("a", "home", -year, 2*hour) }, "a trash"},
		"a short life with a backup": {func(p *claimPast) {
			p.deleted("a", "home", 4*hour, 2*hour)
			p.backedUp("a", 4*hour, 3*hour)
		}, "a trash"},
		"wiped after its backup": {func(p *claimPast) {
			old(p).Empty = true
			p.backedUp("a", year, day)
		}, "a backup"},
		"an ephemeral volume": {func(p *claimPast) {
			old(p)
			p.ownedByPod("app-0-db")
		}, ""},
		"a StatefulSet that scales down": {func(p *claimPast) {
			old(p)
			p.ownedByPod("db-app-0")
		}, "a trash"},
		"only the source of a move":    {func(p *claimPast) { old(p).Reason = volumedir.VolumeMoved }, "a trash"},
		"only the data of a lost node": {func(p *claimPast) { old(p).Reason = volumedir.NodeLost }, "a trash"},
		"the source of a move, and a later backup": {func(p *claimPast) {
			old(p).Reason = volumedir.VolumeMoved
			p.backedUp("a", year, hour+time.Minute)
		}, "a backup"},
		"the source of a move of the current volume": {func(p *claimPast) {
			old(p).Reason = volumedir.VolumeMoved
			p.undeleted("a", year)
		}, ""},
		"a retained directory on a node that has left": {func(p *claimPast) {
			p.Nodes["home"] = Node{}
			pv := p.formerVolume("a", "evicted", year)
			pv.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
			p.Volumes[pv.Name] = pv
			p.backedUp("a", year, day)
		}, "a backup, a directory"},
		"an undelete that a restored cluster has forgotten": {func(p *claimPast) {
			p.backedUp("a", year, day)
			p.Nodes["home"] = Node{Stamps: map[string]descent.Stamp{testVolume: {volumedir.RootOf(formerName("a"))}}}
		}, ""},
		"a pending claim": {func(p *claimPast) {
			old(p)
			p.claim().Spec.VolumeName = ""
		}, "a trash"},
		"a new volume of format 6": {func(p *claimPast) {
			old(p)
			delete(p.Volumes[testVolume].Annotations, "backup.kelp.io/origin-created")
		}, "a trash"},
		"three times": {func(p *claimPast) {
			p.deleted("c", "home", 3*hour, 2*hour)
			p.deleted("b", "home", 3*day, 4*hour)
			p.deleted("a", "home", year, 4*day)
		}, "b trash, a trash"},
		"after an older test": {func(p *claimPast) {
			p.deleted("b", "home", 5*day, 5*day-hour)
			p.deleted("a", "home", 4*day, 2*hour)
		}, "a trash"},
		"an older entry on another node": {func(p *claimPast) {
			old(p)
			p.deleted("b", "other", 2*year, day)
		}, "a trash, b trash"},
		"an older volume with only a backup": {func(p *claimPast) {
			old(p)
			p.backedUp("b", 2*year, year)
		}, "a trash, b backup"},
		"the oldest data is back": {func(p *claimPast) {
			p.backedUp("a", year, 5*day)
			p.deleted("b", "home", 3*day, 2*hour)
			p.undeleted("a", year)
		}, ""},
		"only later data is back": {func(p *claimPast) {
			p.deleted("a", "home", year, 4*day)
			p.undeleted("b", 3*day)
		}, "a trash"},
		"a restored cluster has the old claim": {func(p *claimPast) {
			p.createdAgain(year)
			p.deleted("1", "home", year, 4*day)
			p.backedUp("b", 3*day, day)
		}, ""},
		"only deleted": {func(p *claimPast) {
			old(p)
			p.withoutClaim()
		}, ""},
		"deleted once more": {func(p *claimPast) {
			old(p)
			p.deleted("b", "other", hour, 0).Empty = true
			p.withoutClaim()
		}, "a trash"},
		"deleted a moment ago": {func(p *claimPast) {
			old(p)
			clear(p.ClaimsByName)
			clear(p.Claims)
		}, "a trash"},
		"after a year": {func(p *claimPast) {
			p.deleted("a", "home", 2*year, year)
			p.createdAgain(year - hour)
		}, "a trash"},
		"only a backup, after a year": {func(p *claimPast) {
			p.backedUp("a", 2*year, year+20*day)
			p.createdAgain(year)
		}, "a backup"},
		"data from outside the claim": {func(p *claimPast) {
			old(p)
			volumedir.SetCreated(p.Volumes[testVolume], time.Time{})
		}, ""},
		"accepted, with its backup": {func(p *claimPast) {
			old(p)
			p.backedUp("a", year, day)
			p.Accepted = []Acceptance{p.formers()[0].Acceptance()}
			clear(p.Nodes)
		}, ""},
		"accepted, brought back and deleted again": {func(p *claimPast) {
			old(p)
			p.Accepted = []Acceptance{{Claim: "shop/db", Origin: formerName("a"), Until: p.Now.Add(-day)}}
		}, "a trash"},
		"a stranger reports the data as expired": {func(p *claimPast) {
			p.backedUp("a", year, day)
			p.deleted("a", "other", year, 31*day)
		}, "a backup, a trash"},
	} {
		p := newClaimPast()
		c.past(p)
		if got := p.summary(); got != c.want {
			t.Errorf("%s: the former volumes are %q, want %q", name, got, c.want)
		}
	}
}

func TestAdviceForFormerVolumeFitsItsPlace(t *testing.T) {
	t.Parallel()
	for want, past := range map[string]func(*claimPast){
		"kelp volume undelete shop/db --id a;": func(p *claimPast) { p.deleted("a", "home", 9*day, day) },
		"--id a --to recovered-a;": func(p *claimPast) {
			p.deleted("a", "home", 9*day, day)
			p.claim().Spec.VolumeName = "of-another-provisioner"
		},
		"node other is not known to have had the volume": func(p *claimPast) { p.deleted("a", "other", 9*day, day) },
		"may contain newer data; to get it back: kelp volume restore shop/db --snapshot set-a;": func(p *claimPast) {
			p.backedUp("a", 9*day, day)
			p.Nodes["home"] = Node{Err: errors.New("no tunnel")}
		},
		"kelp volume import shop/db DIRECTORY --replace": func(p *claimPast) {
			pv := p.formerVolume("a", "home", 9*day)
			pv.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
			pv.Status = corev1.PersistentVolumeStatus{Phase: corev1.VolumeReleased, LastPhaseTransitionTime: new(metav1.NewTime(p.Now.Add(-day)))}
			p.Volumes[pv.Name] = pv
			p.backedUp("a", 9*day, 2*day)
		},
	} {
		p := newClaimPast()
		past(p)
		formers := p.formers()
		if len(formers) != 1 {
			t.Fatalf("for %q, the former volumes are %q", want, p.summary())
		}
		text := formers[0].Details() + "; " + strings.Join(formers[0].Advice(), "; ")
		if !strings.Contains(text, want) || !strings.HasSuffix(text, "kelp volume accept shop/db") {
			t.Errorf("the advice is %q, want %q", text, want)
		}
	}
}
