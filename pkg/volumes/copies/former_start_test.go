package copies

import (
	"errors"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func (p *claimPast) annotate(key, value string) {
	metav1.SetMetaDataAnnotation(&p.claim().ObjectMeta, key, value)
}

func (p *claimPast) ownedBy(kind string, uid types.UID) {
	p.claim().OwnerReferences = []metav1.OwnerReference{{Kind: kind, UID: uid, Controller: new(true)}}
}

// released adds a PersistentVolume whose claim was deleted.
func (p *claimPast) released(policy corev1.PersistentVolumeReclaimPolicy, created, ago time.Duration) {
	pv := p.formerVolume("a", "home", created)
	pv.Spec.PersistentVolumeReclaimPolicy = policy
	pv.Status = corev1.PersistentVolumeStatus{Phase: corev1.VolumeReleased, LastPhaseTransitionTime: new(metav1.NewTime(p.Now.Add(-ago)))}
	p.Volumes[pv.Name] = pv
}

// start returns the decision about the claim, when that has no volume yet.
func (p *claimPast) start() string {
	p.pending()
	start := StartOf(p.Facts, List(p.Facts), "shop/db")
	words := []string{"starts"}
	if start.Waits() {
		words = strings.Fields("waits " + start.AwaitedNode)
	}
	for _, former := range append(start.Awaited, start.LetGo...) {
		words = append(words, former.Origin[len("pvc-"):][:1])
	}
	return strings.Join(words, " ")
}

// The letters after "waits" are the awaited volumes, and those after "starts" are the volumes that the claim lets go.
func TestWhichNewClaimsWait(t *testing.T) {
	t.Parallel()
	const year, hour = 365 * day, time.Hour
	old := func(p *claimPast) *job.Deleted { return p.deleted("a", "home", year, 2*hour) }
	young := func(p *claimPast) *job.Deleted { return p.deleted("a", "home", 5*hour, 2*hour) }
	owned := func(d *job.Deleted, owners string) { d.Shape.OfVolume.Annotations[volumedir.OwnersAnnotation] = owners }
	silent := Node{Err: errors.New("no tunnel")}
	for name, c := range map[string]struct {
		past func(*claimPast)
		want string
	}{
		"no predecessor":       {func(*claimPast) {}, "starts"},
		"a reverted commit":    {func(p *claimPast) { old(p) }, "waits a"},
		"an empty predecessor": {func(p *claimPast) { old(p).Empty = true }, "starts"},
		"the newest first":     {func(p *claimPast) { p.deleted("b", "home", 2*year, 3*day); old(p) }, "waits a b"},

		"a trial":                      {func(p *claimPast) { young(p) }, "starts"},
		"a young volume, filled":       {func(p *claimPast) { young(p).Shape.OfVolume.Annotations["backup.kelp.io/filled"] = "true" }, "waits a"},
		"a young volume, backed up":    {func(p *claimPast) { young(p); p.backedUp("a", 5*hour, 3*hour) }, "waits a"},
		"a trial after undecided data": {func(p *claimPast) { young(p); p.deleted("b", "home", year, 20*day) }, "waits b"},
		"a trial in a scheduled snapshot": {func(p *claimPast) {
			young(p)
			p.backedUp("a", 5*hour, 3*hour)
			p.Repositories["a"].Backups[0].Scheduled = true
		}, "starts"},
		"the source of an early move": {func(p *claimPast) { young(p).Reason = volumedir.VolumeMoved }, "waits a"},

		"the annotation":             {func(p *claimPast) { old(p); p.annotate(StartEmptyAnnotation, "true") }, "starts a"},
		"the annotation is false":    {func(p *claimPast) { old(p); p.annotate(StartEmptyAnnotation, "false") }, "waits a"},
		"the annotation is empty":    {func(p *claimPast) { old(p); p.claim().UID = "new"; p.annotate(StartEmptyAnnotation, "") }, "waits a"},
		"this claim is accepted":     {func(p *claimPast) { old(p); p.claim().UID = "new"; p.annotate(StartEmptyAnnotation, "new") }, "starts"},
		"another claim was accepted": {func(p *claimPast) { old(p); p.claim().UID = "new"; p.annotate(StartEmptyAnnotation, "old") }, "waits a"},
		"another provisioner":        {func(p *claimPast) { old(p); p.annotate("volume.kubernetes.io/storage-provisioner", "other") }, "starts"},

		"an ephemeral claim":        {func(p *claimPast) { old(p); p.ownedByPod("app-0-db") }, "starts"},
		"the same owner":            {func(p *claimPast) { owned(old(p), "one"); p.ownedBy("Cluster", "one") }, "starts a"},
		"an owner that is new, too": {func(p *claimPast) { owned(old(p), "one"); p.ownedBy("Cluster", "two") }, "waits a"},
		"no owner any more":         {func(p *claimPast) { owned(old(p), "one") }, "waits a"},
		"the same StatefulSet":      {func(p *claimPast) { p.ownedBy("StatefulSet", "one"); owned(old(p), volumedir.OwnersOf(p.claim())) }, "waits a"},
		"scaled down and up":        {func(p *claimPast) { owned(old(p), "pod") }, "starts a"},
		"a repair after an old loss": {func(p *claimPast) {
			p.deleted("b", "home", 2*year, 20*day)
			owned(old(p), "one")
			p.ownedBy("Cluster", "one")
		}, "starts a"},

		"deleted long ago":        {func(p *claimPast) { p.deleted("a", "home", year, 8*day) }, "starts a"},
		"waiting for a month":     {func(p *claimPast) { p.deleted("a", "home", year, 31*day); p.createdAgain(30 * day) }, "waits a"},
		"a clock that is ahead":   {func(p *claimPast) { p.deleted("a", "home", 2*year, year).AgeSeconds = 60 }, "waits a"},
		"no trash":                {func(p *claimPast) { old(p); p.KeepDeleted = 0 }, "starts a"},
		"a recent backup":         {func(p *claimPast) { p.backedUp("a", year, day) }, "waits a"},
		"an old backup":           {func(p *claimPast) { p.backedUp("a", year, 8*day); p.Nodes["home"] = Node{} }, "starts a"},
		"an old backup, no node":  {func(p *claimPast) { p.backedUp("a", year, 8*day); p.Nodes["home"] = silent }, "waits a"},
		"on its way to the trash": {func(p *claimPast) { p.released(corev1.PersistentVolumeReclaimDelete, year, 2*hour) }, "waits a"},
		"a trial on that way":     {func(p *claimPast) { p.released(corev1.PersistentVolumeReclaimDelete, 3*hour, 2*hour) }, "starts"},
		"retained":                {func(p *claimPast) { p.released(corev1.PersistentVolumeReclaimRetain, year, 2*hour) }, "waits a"},
		"retained long ago":       {func(p *claimPast) { p.released(corev1.PersistentVolumeReclaimRetain, year, 8*day) }, "starts a"},
		"forgotten by a restored cluster": {func(p *claimPast) {
			p.Nodes["home"] = Node{Volumes: []volumedir.Volume{{Path: "/storage/" + formerName("a") + "_shop_db", State: volumedir.Present}}}
		}, "waits a"},
		"only its own directory": {func(p *claimPast) {
			p.claim().UID = types.UID(strings.TrimPrefix(formerName("a"), "pvc-"))
			p.Nodes["home"] = Node{Volumes: []volumedir.Volume{{Path: "/storage/" + formerName("a") + "_shop_db", State: volumedir.Present}}}
		}, "starts"},

		"a silent node":            {func(p *claimPast) { p.Nodes["home"] = silent }, "starts"},
		"the awaited node is away": {func(p *claimPast) { p.Nodes["home"] = silent; p.annotate(AwaitsAnnotation, "home") }, "waits home"},
		"the awaited disk is away": {func(p *claimPast) { p.Nodes["home"] = Node{DiskAway: true}; p.annotate(AwaitsAnnotation, "home") }, "waits home"},
		"the awaited data is gone": {func(p *claimPast) { p.annotate(AwaitsAnnotation, "home") }, "starts"},
	} {
		p := newClaimPast()
		c.past(p)
		if got := p.start(); got != c.want {
			t.Errorf("%s: the claim %s, want: %s", name, got, c.want)
		}
	}
}
