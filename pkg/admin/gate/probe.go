package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

const (
	probeName                    = "kelp-gate"
	probeTimeout, cleanupTimeout = time.Minute, 3 * time.Second
	// The exit codes of probeScript.
	noService, noDNS = 10, 11
)

// probeScript connects to the Service of the API, which each cluster has, and resolves its name.
const probeScript = `try() { for _ in 1 2 3; do "$@" </dev/null && return; sleep 1; done; return 1; }
try timeout 5 nc "$KUBERNETES_SERVICE_HOST" "$KUBERNETES_SERVICE_PORT" -e true || exit 10
resolves() { timeout 5 nslookup "$0" | grep -Fw "$KUBERNETES_SERVICE_HOST"; }
try resolves || exit 11`

// Probe implements cluster.Gate.
func (g Gate) Probe(ctx context.Context, owner apis.Upgrade, node string) cluster.Probe {
	pod := probePod(owner, node, g.Config.Network.ClusterDomain)
	defer g.deletePods(ctx, pod)
	last, err := g.startPod(ctx, pod, podutil.IsPodTerminal)
	var result cluster.Probe
	switch {
	case isRejection(err):
		result = cluster.Probe{Reach: apis.ReachNothing, Fault: "is rejected: " + err.Error()}
	case err != nil:
		return cluster.Probe{Fault: fmt.Sprintf("could not try a new pod on %s: %v", node, err)}
	default:
		result = resultOf(last)
	}
	if result.Fault != "" {
		result.Fault = "a new pod on " + node + " " + result.Fault
	}
	return result
}

func isRejection(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
}

// startPod creates a pod, and returns its state when isDone accepts the state, or when the time is over.
func (g Gate) startPod(ctx context.Context, pod *corev1.Pod, isDone func(*corev1.Pod) bool) (*corev1.Pod, error) {
	clients, err := g.Connect()
	if err != nil {
		return nil, err
	}
	pods := clients.Kube.CoreV1().Pods(pod.Namespace)
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	pod, err = pods.Create(limited, pod, metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	var unread error
	_ = poll.Forever(limited, func(ctx context.Context) error { // after the time, its last state counts
		now, err := pods.Get(ctx, pod.Name, metav1.GetOptions{})
		if ctx.Err() == nil {
			unread = err
		}
		if err != nil {
			return err
		}
		pod = now
		if !isDone(pod) {
			return errors.New("the pod is still starting or running")
		}
		return nil
	})
	return pod, cmp.Or(ctx.Err(), unread)
}

// deletePods deletes the pods with the node and the labels of a pod, including pods that an earlier leader has
// left. If that fails, they go with their Upgrade.
func (g Gate) deletePods(ctx context.Context, like *corev1.Pod) {
	clients, err := g.Connect()
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	alike := metav1.ListOptions{
		LabelSelector: labels.FormatLabels(like.Labels),
		FieldSelector: "spec.nodeName=" + like.Spec.NodeName,
	}
	_ = clients.Kube.CoreV1().Pods(like.Namespace).DeleteCollection(ctx, metav1.DeleteOptions{}, alike)
}

// metadataOf returns the metadata of a pod of the gate. The pod has a controller, so that it blocks no drain.
func metadataOf(owner apis.Upgrade, namespace string, podLabels map[string]string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		GenerateName: probeName + "-",
		Namespace:    namespace,
		Labels:       podLabels,
		Annotations:  map[string]string{objects.AlertsAnnotation: "false"},
		OwnerReferences: []metav1.OwnerReference{{
			APIVersion: apis.Kelp.String(),
			Kind:       apis.UpgradeKind,
			Name:       owner.Name,
			UID:        owner.UID,
			Controller: new(true),
		}},
	}
}

func resultOf(pod *corev1.Pod) cluster.Probe {
	reason := pod.Status.Reason
	for _, c := range pod.Status.ContainerStatuses {
		switch ended := c.State.Terminated; {
		case c.State.Waiting != nil:
			reason = c.State.Waiting.Reason
		case ended == nil:
			return cluster.Probe{Reach: apis.ReachStart, Fault: "has not finished in time"}
		case ended.ExitCode == 0:
			return cluster.Probe{Reach: apis.ReachDNS}
		case ended.ExitCode == noDNS:
			return cluster.Probe{Reach: apis.ReachService, Fault: "gets no answer from the cluster's DNS"}
		case ended.ExitCode == noService:
			return cluster.Probe{Reach: apis.ReachStart, Fault: "cannot connect to the Service kubernetes"}
		default:
			reason = ended.Reason
		}
	}
	return cluster.Probe{Reach: apis.ReachNothing, Fault: strings.TrimSuffix("does not start: "+reason, ": ")}
}

// probePod passes the restricted Pod Security Standard.
func probePod(owner apis.Upgrade, node, domain string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metadataOf(owner, metav1.NamespaceSystem, map[string]string{apis.NameLabel: probeName}),
		Spec: corev1.PodSpec{
			NodeName: node, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
			RestartPolicy: corev1.RestartPolicyNever, TerminationGracePeriodSeconds: new(int64(0)),
			AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false),
			Containers: []corev1.Container{{
				Name: "probe", Image: imageref.BusyBox, ImagePullPolicy: corev1.PullNever,
				Command: []string{"sh", "-c", probeScript, "kubernetes.default.svc." + domain + "."},
				SecurityContext: &corev1.SecurityContext{
					RunAsUser: new(int64(65532)), RunAsNonRoot: new(true), AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
					Capabilities:   &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
					SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
				},
			}},
		},
	}
}
