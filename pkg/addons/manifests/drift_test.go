package manifests

import (
	"slices"
	"testing"
	"time"
)

const packagedMap = "ConfigMap kube-system/kubelet-serving-ca"

func TestDeletedPackagedObjectComesBack(t *testing.T) {
	f := newFixture(t)
	f.usePackaged()
	f.pass()
	delete(f.cluster.objects, packagedMap)
	for _, want := range [][]string{{"+ConfigMap"}, nil} {
		if f.pass(); !slices.Equal(f.cluster.requests, want) {
			t.Errorf("requests are %v, want %v", f.cluster.requests, want)
		}
	}
}

func TestDeletedObjectOfUserStaysDeleted(t *testing.T) {
	f := newFixture(t)
	f.write("web.yaml", "ConfigMap/web=1")
	f.pass()
	clear(f.cluster.objects)
	f.pass()
	f.wantObjects()
}

func TestRejectedPackagedManifestIsRetriedSoon(t *testing.T) {
	f := newFixture(t)
	f.usePackaged()
	f.cluster.errors[packagedMap] = &rejection{reason: "denied by a policy"}
	f.pass()
	if last, found := f.reconciler.rejected["kubelet-serving-ca.yaml"]; !found || time.Until(last.retry) > maxRetry {
		t.Errorf("the next attempt is at %s", last.retry)
	}
}
