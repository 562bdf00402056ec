package copies

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestWaitingClaimIsOfferedItsRetainedVolume(t *testing.T) {
	t.Parallel()
	bind := "kelp kubectl patch pv " + formerName("a") + ` -p '{"spec":{"claimRef":{"namespace":"shop","name":"db","uid":"new"}}}'`
	for name, c := range map[string]struct {
		change func(*claimPast, *corev1.PersistentVolume)
		want   string
	}{
		"released": {func(*claimPast, *corev1.PersistentVolume) {}, bind},
		"without a claimRef": {func(p *claimPast, pv *corev1.PersistentVolume) {
			pv.Spec.ClaimRef = nil
			delete(p.Volumes, pv.Name)
			p.OtherVolumes = map[string]*corev1.PersistentVolume{pv.Name: pv}
			p.Servers = map[string]bool{"home": true}
			p.Nodes["home"] = Node{Volumes: []volumedir.Volume{{Path: volumedir.PathOf(pv), State: volumedir.Present}}}
		}, "names no claim; to get it back: " + bind},
		"too small": {func(p *claimPast, _ *corev1.PersistentVolume) {
			p.claim().Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Pi")}
		}, "kelp volume import shop/db"},
	} {
		p := newClaimPast()
		p.released(corev1.PersistentVolumeReclaimRetain, 9*day, 2*time.Hour)
		p.pending()
		p.claim().UID = "new"
		c.change(p, p.Volumes[formerName("a")])
		awaited := StartOf(p.Facts, List(p.Facts), "shop/db").Awaited
		if len(awaited) != 1 {
			t.Fatalf("%s: the claim waits for %v", name, awaited)
		}
		if text := awaited[0].Details() + "; " + awaited[0].Advice()[0]; !strings.Contains(text, c.want) {
			t.Errorf("%s: got %q, want %q", name, text, c.want)
		}
		if got := p.PromisedVolume(p.claim()); got != "" {
			t.Errorf("%s: %s counts as promised to the claim", name, got)
		}
	}
}

func TestVolumeThatNamesTheClaimIsPromised(t *testing.T) {
	t.Parallel()
	p := newClaimPast()
	p.released(corev1.PersistentVolumeReclaimRetain, 9*day, 2*time.Hour)
	p.pending()
	p.claim().UID = "new"
	p.Volumes[formerName("a")].Spec.ClaimRef.UID = "new"
	if got := p.PromisedVolume(p.claim()); got != formerName("a") {
		t.Errorf("got %q", got)
	}
}
