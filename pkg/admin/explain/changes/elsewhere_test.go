package changes

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// updatedShop returns a shop whose site was updated four minutes ago, and the new pod.
func updatedShop() (*shop, *corev1.Pod) {
	s := newShop()
	s.addNamespace()
	s.addBackups()
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.deletePod("web-1")
	return s, &s.Cluster.Pods[len(s.Cluster.Pods)-1]
}

func (s *shop) finishRollout(age time.Duration) {
	s.deployment("web").Status.Conditions = []appsv1.DeploymentCondition{
		{Type: appsv1.DeploymentProgressing, Reason: "NewReplicaSetAvailable", LastUpdateTime: ago(age)},
	}
}

func loseNode(p *corev1.Pod) { p.Spec.NodeName = "" }

func loseService(p *corev1.Pod) {
	p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "DB_HOST", Value: "deleted"}}
}

func TestUpdateThatHasWorkedIsNotBlamedForALaterLoss(t *testing.T) {
	for name, lose := range map[string]func(*corev1.Pod){"a node": loseNode, "a Service": loseService} {
		t.Run(name, func(t *testing.T) {
			s, p := updatedShop()
			lose(p)
			s.Cluster.ReplicaSets[0].Spec.Template.Spec.Containers[0].Env = p.Spec.Containers[0].Env
			s.finishRollout(day) // that of the revision before
			s.expectStart(t, web, "since: "+imageUpdate)
			s.finishRollout(3 * time.Minute)
			s.expect(t, web, "")
			s.expect(t, site, "")
		})
	}
}

func TestFinishedRolloutAloneClearsNoUpdate(t *testing.T) {
	s, p := updatedShop()
	s.finishRollout(3 * time.Minute)
	s.expectStart(t, web, "since: "+imageUpdate)

	loseService(p) // the earlier revision lacks this variable
	s.expectStart(t, web, "since: "+imageUpdate)

	s.Cluster.ReplicaSets[0].Spec.Template.Spec.Containers[0].Env = p.Spec.Containers[0].Env
	p.Status.ContainerStatuses[0] = corev1.ContainerStatus{Name: "web", RestartCount: 4} // it has no probe
	s.expectStart(t, web, "since: "+imageUpdate)
}

func TestOldPodProvesNothingIfNewPodsLackANodeOrAService(t *testing.T) {
	for _, lose := range []func(*corev1.Pod){loseNode, loseService} {
		s := newShop()
		s.addNamespace()
		s.update("web", "kubectl-set", 4*time.Minute, newImage)
		lose(&s.Cluster.Pods[len(s.Cluster.Pods)-1])
		s.expectStart(t, web, "since: "+imageUpdate)
	}
}

func TestApplicationIsNotBlamedForAGatewayWithoutAnAddress(t *testing.T) {
	s, _ := updatedShop()
	s.Cluster.LoadBalancers = []corev1.Service{{ObjectMeta: metav1.ObjectMeta{Namespace: routing.Namespace, Name: names.Gateway}}}
	s.expect(t, site, "")
	s.expectStart(t, web, "since: "+imageUpdate)
}

func TestProblemInFrontOfReadyPodsNeedsNoRestore(t *testing.T) {
	s, p := updatedShop()
	p.Status.Conditions[0].Status = corev1.ConditionTrue
	s.expect(t, site, "last change: "+imageUpdate+undo)

	ofPods := issue.Issue{Level: issue.Problem, About: named(site), LogSources: []issue.LogSource{{Namespace: "shop", Pod: p.Name}}}
	if next := AddToFindings(s.evidence(), []issue.Issue{ofPods})[0].Next; !strings.Contains(strings.Join(next, "\n"), "volume restore") {
		t.Errorf("a site whose pods respond with errors lacks the backup: %q", next)
	}
}

func TestNothingIsBlamedUntilAPodCrashesAfterAReboot(t *testing.T) {
	s, p := updatedShop()
	sandbox := corev1.PodCondition{Type: corev1.PodReadyToStartContainers, LastTransitionTime: ago(20 * time.Second)}
	p.Status.Conditions = append(p.Status.Conditions, sandbox)
	end := &corev1.ContainerStateTerminated{StartedAt: ago(4 * time.Minute)}
	p.Status.ContainerStatuses[0].LastTerminationState.Terminated = end
	s.expect(t, web, "")
	s.expect(t, site, "")
	end.StartedAt = ago(21 * time.Second)
	s.expectStart(t, web, "since: "+imageUpdate)
}
