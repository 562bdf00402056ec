package namespace

import (
	"context"
	"errors"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/replicas"
)

// admitWaiting decides whether a claim that was created again, and has no volume yet, gets that of the snapshot. It keeps
// waiting while a Secret of its workloads differs, because they would start on their old data with a new password or key.
func (r *run) admitWaiting(claim *item) bool {
	var changed []string
	for _, ref := range r.app.secretsOf(claim.Name) {
		if secret := r.byRef[ref]; secret != nil && secret.outcome == Conflict {
			changed = append(changed, ref.Name)
		}
	}
	if len(changed) == 0 {
		return true
	}
	claim.end(Failed, "it keeps waiting, because its data belongs to the former content of Secret %s; "+
		"to get both back, delete the new content with kelp kubectl -n %s delete secret %s, and repeat the restore",
		strings.Join(changed, " and "), r.Namespace, strings.Join(changed, " "))
	return false
}

// nameVolume makes a waiting claim name its former volume, as a restored claim does.
func (r *run) nameVolume(ctx context.Context, claim *item) error {
	patch := fmt.Sprintf(`{"metadata": {"uid": %q}, "spec": {"volumeName": %q}}`, claim.uid, claim.volume.name)
	if _, err := r.api(claim).Patch(ctx, claim.Name, types.MergePatchType, []byte(patch), metav1.PatchOptions{}); err != nil {
		return fmt.Errorf("give the waiting claim its volume: %w", err)
	}
	return nil
}

// planRollBack marks the claims that keep a volume, and whose data the backup in the snapshot is to replace.
func (r *run) planRollBack(ctx context.Context) error {
	if r.state.Set == "" {
		return errors.New("the snapshot has no volumes, so " + rollBackFlag + " cannot take their data back")
	}
	backedUp, err := r.backedUp(ctx)
	if err != nil {
		return err
	}
	for _, it := range r.items {
		isRebound := it.volume != nil && it.volume.action == rebind
		keepsVolume := it.liveVolume != "" && !it.isRefilled()
		switch {
		case !it.is(claims), !isRebound && !keepsVolume:
		case !backedUp[it.Name]:
			it.note("it keeps its data, because the snapshot has no usable backup of it")
		default:
			it.rollsBack, it.notes = true, nil
			it.note("data from %s; its current data goes to the trash", r.state.Set)
			if it.outcome != "" {
				it.outcome = Replaced
			}
		}
	}
	return nil
}

func (r *run) rolledBack() (names []string) {
	for _, it := range r.items {
		if it.rollsBack {
			names = append(names, it.Namespace+"/"+it.Name)
		}
	}
	return names
}

// confirmReplicas asks before a rollback replaces the data of replicas. Only the snapshot may still know their owner.
func (r *run) confirmReplicas() error {
	if r.ReplaceReplicas || len(r.rolledBack()) == 0 {
		return nil
	}
	err := replicas.Check(objects.AllTyped(r.state.Objects), r.rolledBack())
	conflict, found := errors.AsType[replicas.Error](err)
	if !found || r.Confirm == nil {
		return err
	}
	r.ReplaceReplicas = true // one question is enough
	return r.Confirm([]planning.Plan{{Replicas: conflict.Sets}})
}

// rollBack replaces the data of the marked claims, which are bound by now. It replaces all or none.
func (r *run) rollBack(ctx context.Context) error {
	request := planning.RestoreAllRequest{Claims: r.rolledBack(), Snapshot: r.state.Set, Questions: r.Questions}
	if len(request.Claims) == 0 {
		return nil
	}
	results, err := planning.For(r.Volumes).RestoreAll(ctx, request, r.Progress)
	for _, result := range results {
		err = errors.Join(err, result.Err)
	}
	if err != nil {
		return fmt.Errorf("replace the data of %s: %w", strings.Join(request.Claims, ", "), err)
	}
	return nil
}
