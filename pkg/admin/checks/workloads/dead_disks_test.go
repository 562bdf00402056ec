package workloads

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const storageDir = "/var/lib/kelp/storage"

// readyPodWithVolume returns a cluster with a ready pod on the node "one", whose claim has a volume in a directory.
func readyPodWithVolume(dir string) observe.Evidence {
	var p corev1.Pod
	p.Namespace = "shop"
	p.Name = "db"
	p.CreationTimestamp = ago(time.Hour)
	p.Spec.NodeName = "one"
	p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
	p.Status.Phase = corev1.PodRunning
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	var pv corev1.PersistentVolume
	pv.Annotations = map[string]string{volumedir.NodeAnnotation: "one"}
	pv.Spec.Local = &corev1.LocalVolumeSource{Path: dir + "/pvc-01234567-89ab-cdef-0123-456789abcdef_shop_data"}
	pv.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "shop", Name: "data"}
	pv.Status.Phase = corev1.VolumeBound
	e := observe.Evidence{Now: ago(0).Time}
	e.Cluster.Pods = []corev1.Pod{p}
	e.Cluster.Volumes = []corev1.PersistentVolume{pv}
	return e
}

func TestReadyPodOnDeadDiskIsFailing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reporter, dir string
		code          health.Code
		want          issue.State
	}{
		"its disk is dead":              {"one", storageDir, health.VolumeDiskDead, issue.Failing},
		"its disk is only unmounted":    {"one", storageDir, health.VolumeDiskMissing, issue.Ready},
		"another node reports a death":  {"two", storageDir, health.VolumeDiskDead, issue.Ready},
		"its volume is on another disk": {"one", "/mnt/ssd", health.VolumeDiskDead, issue.Ready},
	} {
		e := readyPodWithVolume(c.dir)
		report := observe.Report{Problems: []health.Problem{{Code: c.code, Object: storageDir}}}
		e.Machines.List = []observe.Machine{{Name: c.reporter, Report: report}}
		list := issue.Judge(Check(e))
		if len(list) != 1 || list[0].State != c.want {
			t.Errorf("%s: the verdicts are %+v, want %s", name, list, c.want)
			continue
		}
		found := list[0].Issues
		alerts := len(found) == 1 && found[0].Code == issue.WorkloadDown && strings.Contains(found[0].Summary, "dead disk of node one")
		if alerts != (c.want == issue.Failing) {
			t.Errorf("%s: the findings are %+v", name, found)
		}
	}
}
