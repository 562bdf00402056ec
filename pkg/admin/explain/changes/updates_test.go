package changes

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

const (
	imageUpdate = "the update of Deployment shop/web at 11:56 by kubectl-set, which changed spec.containers[web].image from web:1 to web:2"
	laterUpdate = "; it still fails after a later update, which added spec.containers[web].workingDir"
	undo        = " → go back: kelp kubectl -n shop rollout undo deployment/web --to-revision=1"
)

func TestUpdateIsTheCauseOnlyWhileTheOldRevisionWorks(t *testing.T) {
	s := newShop()
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.expect(t, web, "because of: "+imageUpdate+"; revision 1 still works"+undo)
	s.deletePod("web-1")
	s.expect(t, web, "since: "+imageUpdate+undo)
	s.expect(t, site, "since: "+imageUpdate+undo)
	s.expect(t, "ReplicaSet shop/web-2", "since: "+imageUpdate+undo)
}

func TestWayBackSkipsRevisionsThatDoNotWork(t *testing.T) {
	s := newShop()
	s.update("web", "kubectl-edit", 9*time.Minute, func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].Image = "web:3" })
	s.deletePod("web-2")
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.expect(t, web, "because of: "+imageUpdate+"; revision 1 still works"+undo)
}

func TestRestartDoesNotHideTheUpdateBeforeIt(t *testing.T) {
	s := newShop()
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.restart("web", time.Minute)
	s.deletePod("web-1")
	s.deletePod("web-2")
	s.expect(t, web, "since: "+imageUpdate+undo)
}

func TestRestartBringsAnOldChangeOfSettingsIntoEffect(t *testing.T) {
	s := newShop()
	s.restart("web", time.Minute)
	s.expect(t, web, "since: the restart of Deployment shop/web at 11:59 by kubectl-rollout, with the same pod template")
	write(&s.settings.ObjectMeta, "kubectl-edit", 3*day, dataFields)
	s.expectStart(t, web, "since: the change of ConfigMap shop/settings at 2025-12-30 12:00 by kubectl-edit, which has set data.host → go back: apply your")
}

func TestUndoIsSaidNotToBringBackSettings(t *testing.T) {
	s := newShop()
	write(&s.settings.ObjectMeta, "kubectl-edit", time.Hour, dataFields)
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.expect(t, web, "since: "+imageUpdate+undo+" → the earlier revision does not bring back the earlier ConfigMap settings, which was changed at 11:00")
}

func TestReturnToAnOldReplicaSetIsDatedByItsPods(t *testing.T) {
	s := newShop()
	s.update("web", "kubectl-set", day, newImage)
	s.deletePod("web-1")
	s.deletePod("web-2")
	old := &s.Cluster.ReplicaSets[0]
	old.Annotations = map[string]string{"deployment.kubernetes.io/revision": "3", "deployment.kubernetes.io/revision-history": "1"}
	write(&old.ObjectMeta, "kelp", time.Minute, specFields)
	s.addPod(ownedBy(createdAt("web-1-y", 4*time.Minute), "ReplicaSet", "web-1"), old.Spec.Template, corev1.ConditionFalse)
	s.expect(t, web, "since: the update of Deployment shop/web at 11:56, which changed spec.containers[web].image from web:2 to web:1"+
		" → go back: kelp kubectl -n shop rollout undo deployment/web --to-revision=2")
}

func TestEarlierUndoIsNotDatedByTheRestartThatEndsIt(t *testing.T) {
	s := newShop()
	s.update("web", "kubectl-set", day, newImage)
	s.deployment("web").Spec.Template.Spec.Containers[0].Image = "web:1"
	s.restart("web", time.Minute)
	s.deletePod("web-1")
	s.deletePod("web-2")
	sets := s.Cluster.ReplicaSets
	first, undone, restarted := &sets[0], &sets[len(sets)-2], &sets[len(sets)-1]
	first.Annotations = map[string]string{"deployment.kubernetes.io/revision": "3", "deployment.kubernetes.io/revision-history": "1"}
	restarted.Annotations["deployment.kubernetes.io/revision"] = "4"
	for set, age := range map[*appsv1.ReplicaSet]time.Duration{undone: 5 * time.Minute, first: time.Minute} {
		set.Spec.Replicas = new(int32(0))
		write(&set.ObjectMeta, "kelp", age, specFields)
	}
	write(&s.settings.ObjectMeta, "kubectl-edit", 2*time.Minute, dataFields)
	s.expectStart(t, web, "since: the change of ConfigMap shop/settings")
}

// addQueue adds a StatefulSet that was updated four minutes ago, and whose new pod fails.
func (s *shop) addQueue() {
	set := appsv1.StatefulSet{ObjectMeta: installed("queue"), Spec: appsv1.StatefulSetSpec{Template: templateOf("queue")}}
	for i, age := range []time.Duration{10 * day, 4 * time.Minute} {
		set.Spec.Template.Spec.Containers[0].Args = []string{fmt.Sprint("--password=", i)}
		r := appsv1.ControllerRevision{ObjectMeta: ownedBy(createdAt(fmt.Sprint("queue-", i), age), "StatefulSet", "queue"), Revision: int64(i + 6)}
		r.Data.Raw, _ = json.Marshal(map[string]any{"spec": map[string]any{"template": set.Spec.Template}})
		s.Cluster.History.Revisions = append(s.Cluster.History.Revisions, r)
	}
	s.Cluster.StatefulSets = []appsv1.StatefulSet{set}
	template := set.Spec.Template.DeepCopy()
	template.Labels[appsv1.ControllerRevisionHashLabelKey] = "queue-1"
	s.addPod(ownedBy(createdAt("queue-0", 4*time.Minute), "StatefulSet", "queue"), *template, corev1.ConditionFalse)
}

func TestStatefulSetIsComparedWithItsControllerRevision(t *testing.T) {
	s := newShop()
	s.addQueue()
	const back = "since: the update of StatefulSet shop/queue at 11:56, which changed spec.containers[queue].args[0]" +
		" → go back: kelp kubectl -n shop rollout undo statefulset/queue --to-revision=6"
	s.expect(t, "StatefulSet shop/queue", back+" → Kubernetes then does not replace the pods that are not ready;"+
		" to delete them with their logs and emptyDirs, but not their claims: kelp kubectl -n shop delete pod queue-0")
	s.Cluster.StatefulSets[0].Spec.PodManagementPolicy = appsv1.ParallelPodManagement
	s.expect(t, "StatefulSet shop/queue", back)
}

func TestUndoIsNotBlamedForThePodThatItHasNotReplaced(t *testing.T) {
	s := newShop()
	s.addQueue()
	first := &s.Cluster.History.Revisions[0]
	first.Revision = 8
	write(&first.ObjectMeta, "kelp", 2*time.Minute, specFields)
	// Without a probe, the pod is ready between its crashes.
	s.Cluster.Pods[len(s.Cluster.Pods)-1].Status.Conditions[0].LastTransitionTime = ago(time.Minute)
	s.expect(t, "StatefulSet shop/queue", "")
}

func TestCronJobIsComparedWithItsLastGoodJob(t *testing.T) {
	s := newShop()
	cron := batchv1.CronJob{ObjectMeta: installed("dump"), Status: batchv1.CronJobStatus{LastSuccessfulTime: new(ago(day))}}
	write(&cron.ObjectMeta, "kubectl-edit", 9*time.Hour, `{"f:spec": {"f:jobTemplate": {"f:spec": {"f:template": {"f:spec": {}}}}}}`)
	for i, age := range []time.Duration{day + time.Minute, time.Minute} {
		job := batchv1.Job{ObjectMeta: ownedBy(createdAt(fmt.Sprint("dump-", i), age), cronJob, "dump")}
		job.Spec.Template = templateOf("dump")
		job.Spec.Template.Labels[batchv1.JobNameLabel] = job.Name
		job.Spec.Template.Spec.Containers[0].WorkingDir = job.Name
		s.Cluster.Jobs = append(s.Cluster.Jobs, job)
	}
	s.Cluster.CronJobs = []batchv1.CronJob{cron}
	s.expect(t, "CronJob shop/dump", "since: the update of CronJob shop/dump at 03:00 by kubectl-edit, which changed spec.containers[dump].workingDir"+
		" → go back: set these fields as they are in Job dump-0")
}

func TestPodsOfAnOperatorHaveTheChangesOfTheirDependencies(t *testing.T) {
	s := newShop()
	s.addPod(ownedBy(installed("pg-1"), "Cluster", "pg"), templateOf("pg"), corev1.ConditionTrue)
	s.addPod(ownedBy(createdAt("pg-2", 3*time.Minute), "Cluster", "pg"), templateOf("pg"), corev1.ConditionFalse)
	s.addPolicy(createdAt("closed", 4*time.Minute), "pg")
	s.expectStart(t, "Cluster shop/pg", "since: the creation of NetworkPolicy shop/closed")
}

func TestWayBackLeadsToTheToolThatOwnsTheObject(t *testing.T) {
	helm := map[string]string{"meta.helm.sh/release-name": "store", "meta.helm.sh/release-namespace": "shop"}
	for want, own := range map[string]func(*shop, *appsv1.Deployment){
		"the Helm release shop/store": func(_ *shop, d *appsv1.Deployment) { d.Annotations = helm },
		"HelmChart shop/store": func(s *shop, d *appsv1.Deployment) {
			d.Annotations = helm
			s.Cluster.Charts = []apis.HelmChart{{ObjectMeta: installed("store")}}
		},
		"HelmChart shop/store or HelmChartConfig shop/store or a Secret in valuesSecrets": func(s *shop, d *appsv1.Deployment) {
			d.Annotations = helm
			s.Cluster.Charts = []apis.HelmChart{{ObjectMeta: installed("store")}}
			values := apis.Overrides{ValuesSecrets: []apis.SecretKeys{{Name: "values"}}}
			s.Cluster.ChartConfigs = []apis.HelmChartConfig{{ObjectMeta: installed("other")}, {ObjectMeta: installed("store"), Spec: values}}
		},
		"the source of Flux's HelmRelease flux/store": func(_ *shop, d *appsv1.Deployment) {
			d.Annotations = helm
			d.Labels = map[string]string{"helm.toolkit.fluxcd.io/name": "store", "helm.toolkit.fluxcd.io/namespace": "flux"}
		},
		"the source of Flux's Kustomization flux/apps": func(_ *shop, d *appsv1.Deployment) {
			d.Labels = map[string]string{"kustomize.toolkit.fluxcd.io/name": "apps", "kustomize.toolkit.fluxcd.io/namespace": "flux"}
		},
		"the source of Argo CD's Application store": func(_ *shop, d *appsv1.Deployment) {
			d.Annotations = map[string]string{"argocd.argoproj.io/tracking-id": "store:apps/Deployment:shop/web"}
		},
		"the manifest shop.yaml on main": func(s *shop, _ *appsv1.Deployment) {
			status := apis.AddonStatus{Objects: []apis.AddonObject{{Kind: "Deployment", Namespace: "shop", Name: "web"}}}
			s.Cluster.Addons = []apis.Addon{{Spec: apis.AddonSpec{File: "shop.yaml", Server: "main"}, Status: status}}
		},
	} {
		// The tool knows nothing of a change with kubectl, so a revert there would undo something else.
		for manager, end := range map[string]string{"tool": " → go back: revert the change in " + want, "kubectl-set": undo} {
			s := newShop()
			own(s, s.deployment("web"))
			s.update("web", manager, 4*time.Minute, newImage)
			if got := s.diagnose(web); !strings.HasSuffix(got, end) {
				t.Errorf("got %s, want it to end with %s", got, end)
			}
		}
	}
}

// addBackups gives the database a claim with a backup every ten minutes.
func (s *shop) addBackups() {
	source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}
	s.deployment("db").Spec.Template.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: source}}
	s.Cluster.Claims = []corev1.PersistentVolumeClaim{{ObjectMeta: installed("data")}}
	s.Volumes.List = []volumelist.Status{{Claim: "shop/data", Backups: []volumes.Backup{
		{Set: "after", Time: ago(time.Minute).Time}, {Set: "before", Time: ago(11 * time.Minute).Time}, {Set: "older", Time: ago(21 * time.Minute).Time},
	}}}
}

func TestBackupBeforeTheUpdateIsOfferedOnlyIfTheNewVersionHasRun(t *testing.T) {
	s := newShop()
	s.addBackups()
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.deletePod("web-1")
	s.expect(t, web, "since: "+imageUpdate+undo+" → if the new version has changed the data of shop/data, the last backup before it is from 11:49;"+
		" to replace all later data with it: kelp volume restore shop/data --snapshot before")
	s.Cluster.Pods[len(s.Cluster.Pods)-1].Status.ContainerStatuses[0].State.Waiting = &corev1.ContainerStateWaiting{Reason: "ErrImagePull"}
	s.expect(t, web, "since: "+imageUpdate+undo)
}

func TestClaimsOfOneBackupAreRestoredTogetherWithoutOtherApplications(t *testing.T) {
	s := newShop()
	s.addBackups()
	source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "logs"}}
	spec := &s.deployment("db").Spec.Template.Spec
	spec.Volumes = append(spec.Volumes, corev1.Volume{Name: "logs", VolumeSource: source})
	s.Cluster.Claims = append(s.Cluster.Claims, corev1.PersistentVolumeClaim{ObjectMeta: installed("logs")})
	s.Volumes.List = append(s.Volumes.List, volumelist.Status{Claim: "shop/logs", Backups: s.Volumes.List[0].Backups})
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.deletePod("web-1")
	s.Volumes.List = append(s.Volumes.List, volumelist.Status{Claim: "shop/other", Backups: s.Volumes.List[0].Backups})
	if got := s.diagnose(web); !strings.HasSuffix(got, "kelp volume restore shop/data shop/logs --snapshot before") {
		t.Errorf("got %s", got)
	}
}

func TestWayToAnOlderImageWarnsAboutTheData(t *testing.T) {
	s := newShop()
	s.addBackups()
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.update("web", "kubectl-edit", time.Minute, func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].WorkingDir = "/srv" })
	s.deletePod("web-1")
	s.deletePod("web-2")
	if got := s.diagnose(web); !strings.Contains(got, "either, and the image of revision 1 can read the data that later images have written: ") {
		t.Errorf("got %s", got)
	}
}

func TestFailureAfterAnUndoLeadsToTheDataFromBeforeTheUpdate(t *testing.T) {
	s := newShop()
	s.addBackups()
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.deletePod("web-1")
	s.deletePod("web-2")
	old := &s.Cluster.ReplicaSets[0]
	old.Annotations = map[string]string{"deployment.kubernetes.io/revision": "3", "deployment.kubernetes.io/revision-history": "1"}
	write(&old.ObjectMeta, "kelp", 30*time.Second, specFields)
	s.addPod(ownedBy(createdAt("web-1-y", 30*time.Second), "ReplicaSet", "web-1"), old.Spec.Template, corev1.ConditionFalse)
	s.expectStart(t, web, "since: the update of Deployment shop/web at 11:56, which changed spec.containers[web].image from web:1 to web:2, and was taken back at 11:59"+
		" → if the new version has changed the data of shop/data, the last backup before it is from 11:49")
}

func TestAttemptToRepairDoesNotHideTheUpdateThatBeganTheFailure(t *testing.T) {
	s := newShop()
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.update("web", "kubectl-edit", time.Minute, func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].WorkingDir = "/srv" })
	s.deletePod("web-1")
	s.deletePod("web-2")
	s.deployment("web").Status.Conditions = []appsv1.DeploymentCondition{
		{Type: appsv1.DeploymentAvailable, Status: corev1.ConditionFalse, LastTransitionTime: ago(4 * time.Minute)},
	}
	s.expect(t, web, "since: "+imageUpdate+laterUpdate+undo)
}

func TestUpdateWithRecreateBeginsWhenItStopsTheOldPods(t *testing.T) {
	s := newShop()
	s.deployment("web").Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	s.Cluster.ReplicaSets[0].Spec.Replicas = new(int32(0))
	write(&s.Cluster.ReplicaSets[0].ObjectMeta, "kelp", 4*time.Minute, specFields)
	s.deployment("web").Status.Conditions = []appsv1.DeploymentCondition{
		{Type: appsv1.DeploymentAvailable, Status: corev1.ConditionFalse, LastTransitionTime: ago(4 * time.Minute)},
	}
	newImage(&s.deployment("web").Spec.Template)
	s.roll(s.deployment("web"), 4*time.Minute-30*time.Second, corev1.ConditionFalse)
	// This attempt replaces the record of the first write.
	s.update("web", "kubectl-set", time.Minute, func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].WorkingDir = "/srv" })
	s.deletePod("web-1")
	s.deletePod("web-2")
	s.expect(t, web, "since: the update of Deployment shop/web at 11:56, which changed spec.containers[web].image from web:1 to web:2"+laterUpdate+undo)
}

func TestShortLivedRevisionIsNotTheOnlyWayBack(t *testing.T) {
	const undoAttempt = " → go back: kelp kubectl -n shop rollout undo deployment/web --to-revision=2"
	for age, end := range map[time.Duration]string{
		4 * time.Minute: undoAttempt + " → revision 2 was in use only since 11:56; if it did not work either:" +
			" kelp kubectl -n shop rollout undo deployment/web --to-revision=1",
		time.Hour: undoAttempt,
	} {
		s := newShop()
		s.update("web", "kubectl-set", age, newImage)
		s.update("web", "kubectl-edit", time.Minute, func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].WorkingDir = "/srv" })
		s.deletePod("web-1")
		s.deletePod("web-2")
		if got := s.diagnose(web); !strings.HasSuffix(got, end) {
			t.Errorf("got %s, want it to end with %s", got, end)
		}
	}
}

func TestUpdateBesideAnOldPodOnTheSameClaimProvesNothingAndNeedsNoRestore(t *testing.T) {
	s := newShop()
	s.addBackups()
	s.update("db", "kubectl-set", 4*time.Minute, newImage)
	got := s.diagnose("Deployment shop/db")
	if !strings.HasPrefix(got, "since: the update") || strings.Contains(got, "restore") {
		t.Errorf("got %s", got)
	}
}

func TestAlertShowsOnlyTheValuesOfImages(t *testing.T) {
	s := newShop()
	s.addBackups()
	s.update("web", "kubectl-set", 4*time.Minute, func(t *corev1.PodTemplateSpec) {
		newImage(t)
		t.Spec.Containers[0].Resources.Limits = corev1.ResourceList{"memory": resource.MustParse("1Mi")}
	})
	s.deletePod("web-1")
	down := issue.Has(issue.Workload, named(web), issue.Failing).Raise(issue.WorkloadDown, health.Warning, "it is down", "kelp doctor")
	list := issue.Judge([]issue.Issue{down})
	AddToVerdicts(s.evidence(), list)
	alerts := list.Alerts()
	const cause = "it is down; since the update of Deployment shop/web at 11:56 UTC by kubectl-set," +
		" which changed spec.containers[web].image from web:1 to web:2, added spec.containers[web].resources.limits.memory"
	const remedy = "kelp doctor; go back: kelp kubectl -n shop rollout undo deployment/web --to-revision=1; the last backup before the update is from 11:49 UTC"
	if alerts[0].Summary != cause || alerts[0].Remedy != remedy {
		t.Errorf("got %s → %s", alerts[0].Summary, alerts[0].Remedy)
	}
	s.expectStart(t, web, "since: "+imageUpdate+", set spec.containers[web].resources.limits.memory to 1Mi →")
}
