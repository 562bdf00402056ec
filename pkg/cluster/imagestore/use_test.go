package imagestore

import (
	"maps"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

func TestImageIsUnusedSinceItsLastReferenceOrImport(t *testing.T) {
	const shop = "docker.io/library/shop:"
	then := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	now := then.AddDate(0, 2, 0)
	var c Catalog
	for _, tag := range []string{"again", "old", "yearly", "pinned", "brief"} {
		c.Images = append(c.Images, imported.Image{Name: shop + tag, Manifests: []imported.Manifest{{Digest: digest.FromString(tag)}}})
	}
	record := use{}.next(c, nil, then) // as after an upgrade, without a document
	c.Images[0].Imported = now

	var yearly batchv1.CronJob
	yearly.Spec.JobTemplate.Spec.Template.Spec.InitContainers = []corev1.Container{{Image: "shop:yearly"}}
	pinned := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: "shop@" + digest.FromString("pinned").String()}}}}
	brief := corev1.Event{Reason: "Pulled", Message: `Container image "shop:brief" already present on machine`}
	references, err := listReferences(t.Context(), fake.NewClientset(&yearly, &pinned, &brief))
	if err != nil {
		t.Fatal(err)
	}
	got := record.next(c, references, now).UnusedSince
	if want := map[string]time.Time{shop + "again": now, shop + "old": then}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
