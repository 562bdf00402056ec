package namespace

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// heldPatience is how long the deletion of a workload takes to reach its pods.
const heldPatience = 10 * time.Second

// withhold keeps back the missing objects that could undo what has happened since the snapshot.
func (r *run) withhold(namespaceExists bool) {
	for _, it := range r.items {
		policy := corev1.RestartPolicy(field[string](it.saved(), "spec", "restartPolicy"))
		runsOnce := policy == corev1.RestartPolicyNever || policy == corev1.RestartPolicyOnFailure
		switch {
		case it.outcome != "":
		case it.is(roleBindings) && r.mayBeRevoked(it, namespaceExists):
			it.end(Skipped, "it may have been deleted to revoke rights; to get it back, name the snapshot: kelp snapshot restore %s --namespace %s",
				r.state.SnapshotOf(it.Entry()), r.Namespace)
		case it.is("jobs") && !it.isFinishedJob() && r.Prefer == copies.PreferBackup:
			it.note("it had not finished, and starts again")
		case it.is("jobs") && !it.isFinishedJob():
			it.isSuspended = true
			it.note("it is suspended, because it may have finished since; to run it: "+
				`kelp kubectl -n %s patch job %s -p '{"spec": {"suspend": false}}'`, r.Namespace, it.Name)
		case it.is("pods") && runsOnce && r.Prefer != copies.PreferBackup:
			it.end(Skipped, "it runs only once, and may have finished since; kelp snapshot show prints it")
		}
	}
}

// mayBeRevoked reports whether a missing RoleBinding was not clearly lost with its namespace or its application, in a
// state that no person has chosen.
func (r *run) mayBeRevoked(binding *item, namespaceExists bool) bool {
	isOfLostNamespace := !namespaceExists || r.items[0].unfinished
	isOfLastLoss := r.state.SnapshotOf(binding.Entry()) == r.state.Name
	wentWithNamespace := isOfLostNamespace && isOfLastLoss
	if !r.state.IsGuessed || wentWithNamespace {
		return false
	}
	return slices.ContainsFunc(elements(binding.saved(), "subjects"), func(subject map[string]any) bool {
		namespace := field[string](subject, "namespace")
		isOwnAccount := subject["kind"] == "ServiceAccount" && slices.Contains([]string{"", r.Namespace}, namespace)
		return !isOwnAccount || !r.bringsBackAccount(field[string](subject, "name"))
	})
}

// bringsBackAccount reports whether the restore creates a service account, or a workload that runs with it.
func (r *run) bringsBackAccount(name string) bool {
	isCreated := func(ref objects.Ref) bool { return r.byRef[ref] != nil && r.byRef[ref].outcome == "" }
	account := objects.Ref{Resource: "serviceaccounts", Namespace: r.Namespace, Name: name}
	return isCreated(account) || slices.ContainsFunc(r.app.workloads, func(w workload) bool {
		return isCreated(w.Ref) && !r.app.isTool(w.Ref) && slices.Contains(w.references(), account)
	})
}

// failIfHeld ends the restore of a deleted claim that running pods keep from going away. Waiting would not help.
func (r *run) failIfHeld(ctx context.Context, claim *item) {
	var users []string
	_ = poll.Until(ctx, heldPatience, func(ctx context.Context) error { // users has the result
		pods, err := r.API.Kube.CoreV1().Pods(r.Namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		users = nil
		for _, pod := range pods.Items {
			w := workload{Object: objects.Object{Ref: objects.Ref{Namespace: r.Namespace}}, spec: pod.Spec}
			if pod.DeletionTimestamp == nil && pod.Spec.NodeName != "" && slices.Contains(w.references(), claim.Ref) {
				users = append(users, pod.Name)
			}
		}
		if len(users) > 0 {
			return errDeleting
		}
		return nil
	})
	if len(users) > 0 {
		claim.isHeld = true
		claim.end(Failed, "its deletion waits for the pods that use it, and its data is intact; "+
			"run kelp kubectl -n %s delete pod %s, and repeat the restore", r.Namespace, strings.Join(users, " "))
	}
}
