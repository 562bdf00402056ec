package namespace

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

var errDeleting = errors.New("it is still being deleted")

func (r *run) api(it *item) dynamic.ResourceInterface {
	return r.API.Dynamic.Resource(it.GroupVersionResource()).Namespace(it.Namespace)
}

// awaitNamespace waits while the namespace is being deleted, and reports whether it exists.
func (r *run) awaitNamespace(ctx context.Context) (exists bool, err error) {
	timeout := poll.Until(ctx, patience, func(context.Context) error {
		var live *corev1.Namespace
		live, err = r.API.Kube.CoreV1().Namespaces().Get(ctx, r.Namespace, metav1.GetOptions{})
		exists = err == nil && live.DeletionTimestamp == nil
		switch {
		case exists || err != nil:
			return nil
		case r.DryRun:
			r.items[0].note("%v, and the restore waits for that", errDeleting)
			return nil
		}
		r.Progress.Stepf("waiting for the deletion of namespace %s to finish", r.Namespace)
		return errDeleting
	})
	switch {
	case timeout != nil:
		return false, hint.Wrap(fmt.Errorf("namespace %s is still terminating", r.Namespace), "kelp kubectl describe namespace "+r.Namespace+" shows what is left; repeat the restore when it is gone")
	case err != nil && !apierrors.IsNotFound(err):
		return false, hint.Wrap(fmt.Errorf("read namespace %s: %w", r.Namespace, err), "this restore needs a running cluster: kelp status shows whether kelp runs")
	}
	return exists, nil
}

// observe sets the outcome of each object that is not to be created.
func (r *run) observe(ctx context.Context, namespaceExists bool) error {
	for _, it := range r.items {
		switch {
		case it.outcome != "":
		case it.Err != nil:
			it.end(Failed, "%v", it.Err)
		case namespaceExists || it.Namespace != r.Namespace:
			// After an error, such as that of a conversion webhook, the creation shows whether it exists.
			live, err := r.api(it).Get(ctx, it.Name, metav1.GetOptions{})
			if err == nil && live.GetDeletionTimestamp() == nil {
				r.found(it, live)
			} else if err != nil && !apierrors.IsNotFound(err) && !it.isCustom() {
				return fmt.Errorf("read %s: %w", it.Entry(), err)
			}
		}
	}
	s, err := r.readSurroundings(ctx, namespaceExists)
	for _, it := range r.items {
		if it.outcome == "" {
			r.decideMissing(it, s)
		}
	}
	return err
}

func (r *run) readSurroundings(ctx context.Context, namespaceExists bool) (surroundings, error) {
	s := surroundings{map[string]bool{}, map[any]string{}}
	services, err := r.API.Dynamic.Resource(corev1.SchemeGroupVersion.WithResource("services")).List(ctx, metav1.ListOptions{})
	if err != nil {
		return s, fmt.Errorf("list Services: %w", err)
	}
	for _, o := range services.Items {
		leaves := o.GetDeletionTimestamp() != nil || !namespaceExists
		if leaves && o.GetNamespace() == r.Namespace {
			continue
		}
		for _, value := range allocations(field[map[string]any](o.Object, "spec")) {
			s.allocated[value] = o.GetNamespace() + "/" + o.GetName()
		}
	}
	if !namespaceExists {
		return s, nil
	}
	revisions, err := r.API.Metadata.Resource(corev1.SchemeGroupVersion.WithResource("secrets")).Namespace(r.Namespace).List(ctx, metav1.ListOptions{LabelSelector: "owner=helm"})
	if err != nil {
		return s, fmt.Errorf("list Helm releases: %w", err)
	}
	for _, o := range revisions.Items {
		if saved := r.byRef[objects.Ref{Resource: "secrets", Namespace: o.Namespace, Name: o.Name}]; saved == nil || saved.outcome == Conflict {
			s.releases[o.Labels["name"]] = true
		}
	}
	return s, nil
}

// found is item.found, with the rules that depend on the run.
func (r *run) found(it *item, live *unstructured.Unstructured) {
	if r.isPlaceholder(it, live) {
		return
	}
	it.found(live)
	it.liveVolume = field[string](live.Object, "spec", "volumeName")
	if saved := field[string](it.saved(), "spec", "volumeName"); it.is(claims) && saved != "" && saved != it.liveVolume {
		it.otherVolume, it.volume, it.notes = true, nil, nil
		it.end(Conflict, "it exists with another volume, and its data was not restored: %s", r.replaceData(it))
	}
}

// isPlaceholder reports whether live is the empty ServiceAccount that Kubernetes has added to a
// namespace that the restore has created. The saved one can have pull secrets.
func (r *run) isPlaceholder(it *item, live *unstructured.Unstructured) bool {
	isNew := r.items[0].unfinished
	if it.migrated {
		isNew = len(differences("", it.content(it.Unstructured), it.content(live))) > 0
	}
	return isNew && it.is("serviceaccounts") && it.Name == "default" && len(live.GetManagedFields()) == 0
}

func (r *run) replaceData(claim *item) string {
	name := claim.Namespace + "/" + claim.Name
	if claim.migrated {
		return "kelp volume import " + name + " --replace does that"
	}
	if r.set == "" {
		return "kelp volume undelete " + name + " takes it from the trash"
	}
	return "kelp volume restore " + name + " --snapshot " + r.set + " --prefer newest does that"
}
