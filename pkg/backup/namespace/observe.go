package namespace

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

func (r *run) api(it *item) dynamic.ResourceInterface {
	return r.API.Dynamic.Resource(it.GroupVersionResource()).Namespace(it.Namespace)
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
			} else if err == nil && it.is(claims) {
				r.failIfHeld(ctx, it)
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
	if !it.is(claims) || it.volumeName() == "" || it.volumeName() == it.liveVolume {
		return
	}
	if it.liveVolume == "" && !it.migrated && !r.isPlanned {
		it.waits, it.outcome, it.notes = true, Unchanged, nil
		return
	}
	it.otherVolume, it.volume, it.notes = true, nil, nil
	it.end(Conflict, "it exists with another volume, and its data was not restored: %s", r.replaceData(it))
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
	if claim.liveVolume == "" {
		return "repeat the restore"
	}
	if r.state.Set == "" {
		return "kelp volume undelete " + name + " takes it from the trash"
	}
	return "kelp volume restore " + name + " --snapshot " + r.state.Set + " --prefer newest does that"
}
