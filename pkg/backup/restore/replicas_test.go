package restore

import (
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/volumes/replicas"
)

const replicatedDatabase = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {namespace: shop, name: data-db-0}, spec: {volumeName: a}}
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {namespace: shop, name: data-db-1}, spec: {volumeName: b}}
{apiVersion: apps/v1, kind: StatefulSet, metadata: {namespace: shop, name: db}, spec: {volumeClaimTemplates: [{metadata: {name: data}}]}}`

func TestRollBackAsksOnlyForExistingDataOfReplicas(t *testing.T) {
	t.Parallel()
	p := dataPlan{set: "a", rollBack: true}
	p.saved = momentWith(t, "app:1", "a")
	p.saved.volumes[volumeName].Spec.ClaimRef.Name = "data-db-0"
	for line := range strings.Lines(replicatedDatabase) {
		o := objects.Object{Unstructured: &unstructured.Unstructured{}}
		if err := yaml.Unmarshal([]byte(line), &o.Object); err != nil {
			t.Fatal(err)
		}
		p.saved.objects = append(p.saved.objects, o)
	}
	for _, missing := range []bool{false, true} {
		p.missing = func(*corev1.PersistentVolume) bool { return missing }
		if err := p.checkReplicas(); errors.As(err, new(replicas.Error)) == missing {
			t.Errorf("the volume is missing: %t; got %v", missing, err)
		}
	}
}
