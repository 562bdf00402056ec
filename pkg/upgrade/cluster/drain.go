package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/kubectl/pkg/drain"

	"github.com/kelp-project/kelp/pkg/apis"
)

// DefaultDrainTimeout is the limit for the eviction of a node's pods.
const DefaultDrainTimeout = 10 * time.Minute

// evictionTimeout limits one round of evictions.
const evictionTimeout = 30 * time.Second

// prepare does the next step of each drain, uncordons the nodes that are finished, and stores the
// result in the status. It does not wait for pods, so the Controller notices a cancellation.
func (l *Controller) prepare(ctx context.Context, c clients, u apis.Upgrade, v View, s apis.UpgradeStatus) error {
	if !slices.ContainsFunc(s.Nodes, func(n apis.UpgradeNode) bool { return n.State == apis.Draining || needsUncordon(n) }) {
		return nil
	}
	next := s
	next.Nodes = slices.Clone(s.Nodes)
	for i := range next.Nodes {
		var err error
		switch e := &next.Nodes[i]; {
		case e.State == apis.Draining:
			err = drainStep(ctx, c.Kube, u, v, e)
		case needsUncordon(*e):
			err = uncordon(ctx, c.Kube, e.Name)
			e.Cordoned = false
		}
		if err != nil {
			return err
		}
	}
	current, _, err := list(ctx, c.Dynamic)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(current, func(o apis.Upgrade) bool { return o.UID == u.UID })
	if i < 0 {
		return errChanged
	}
	if err := l.updateStatus(ctx, c, current[i], next); err != nil {
		return err
	}
	l.report(ctx, c, current[i], next)
	return nil
}

// drainStep cordons a node and evicts its pods. When they are gone, it is the node's turn.
func drainStep(ctx context.Context, client kubernetes.Interface, u apis.Upgrade, v View, e *apis.UpgradeNode) error {
	ours, err := cordon(ctx, client, e.Name, u.UID)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	e.Cordoned, e.Message = e.Cordoned || ours, ""
	if v.evicts() {
		e.Message, err = evict(ctx, client, e.Name, paceOf(u, v, *e))
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if e.Message == "" {
		e.Message = v.unsafeToStop(e.Name) // the cluster was healthy before the drain
	}
	now := metav1.NewTime(v.Now)
	switch limit := drainTimeoutOf(u); {
	case err != nil:
		e.State, e.Ended, e.Message = apis.Failed, &now, fmt.Sprintf("drain node %s: %s", e.Name, err)
	case e.Message == "":
		e.State, e.Started = activeState(u.Spec), &now
	case e.Started != nil && v.Now.Sub(e.Started.Time) > limit:
		e.State, e.Ended, e.Message = apis.Failed, &now, fmt.Sprintf("drain node %s: timed out after %s, %s", e.Name, limit, e.Message)
	}
	return nil
}

// paceOf returns the pace of a node's drain. The pods of the only node get no replacements.
func paceOf(u apis.Upgrade, v View, e apis.UpgradeNode) pace {
	if len(v.Nodes) < 2 || e.Started == nil {
		return pace{}
	}
	return pace{started: e.Started.Time, now: v.Now, timeout: drainTimeoutOf(u)}
}

// evict evicts the pods of a node like kubectl drain --ignore-daemonsets --delete-emptydir-data, but
// only those that are due. It returns what the drain is waiting for, empty if the pods are gone, and
// an error if waiting is useless.
func evict(ctx context.Context, client kubernetes.Interface, node string, p pace) (waiting string, err error) {
	ctx, cancel := context.WithTimeout(ctx, evictionTimeout)
	defer cancel()
	helper := &drain.Helper{
		Ctx: ctx, Client: client, GracePeriodSeconds: -1, IgnoreAllDaemonSets: true, DeleteEmptyDirData: true, Out: io.Discard, ErrOut: io.Discard,
	}
	found, errs := helper.GetPodsForDeletion(node)
	if found == nil {
		return "waiting for the list of pods: " + errors.Join(errs...).Error(), nil
	}
	if len(errs) > 0 {
		// The text names a flag of kubectl.
		return "", errors.New(strings.ReplaceAll(errors.Join(errs...).Error(), "use --force to override", "delete them, or do without the drain"))
	}
	var blocked, replacing, stopping []string
	leaving := map[workload][]corev1.Pod{}
	for _, pod := range found.Pods() {
		if w := workloadOf(pod); pod.DeletionTimestamp == nil {
			leaving[w] = append(leaving[w], pod)
		} else {
			stopping = append(stopping, waitingFor(pod)+" to stop")
		}
	}
	for _, pods := range leaving {
		due, waiting := duePods(ctx, client, pods, p)
		if waiting != "" {
			replacing = append(replacing, waiting)
		}
		for _, pod := range due {
			// A pod that is gone needs another round, too: other replicas may be left.
			if err := helper.EvictPod(pod, policyv1.SchemeGroupVersion); err == nil || apierrors.IsNotFound(err) {
				stopping = append(stopping, waitingFor(pod)+" to stop")
			} else {
				blocked = append(blocked, waitingFor(pod)+": "+whyNotEvicted(err))
			}
		}
	}
	return cmp.Or(firstOf(blocked), firstOf(replacing), firstOf(stopping)), nil
}

func waitingFor(pod corev1.Pod) string { return "waiting for pod " + pod.Namespace + "/" + pod.Name }

// firstOf returns the first message in alphabetical order, and the number of the others.
func firstOf(messages []string) string {
	switch len(messages) {
	case 0:
		return ""
	case 1:
		return messages[0]
	}
	return fmt.Sprintf("%s (and %d more)", slices.Min(messages), len(messages)-1)
}

// whyNotEvicted returns the reason of a rejected eviction. Only its cause names the budget.
func whyNotEvicted(err error) string {
	if cause, found := apierrors.StatusCause(err, policyv1.DisruptionBudgetCause); found {
		return cause.Message
	}
	return err.Error()
}
