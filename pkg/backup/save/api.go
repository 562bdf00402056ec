package save

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

const (
	manager  = "kelp-snapshots"
	pageSize = 500
)

// apiClient manages the Snapshot objects of a server, and its events.
type apiClient struct {
	dynamic dynamic.Interface
	kube    kubernetes.Interface
	node    string
}

// sync creates, updates and deletes the objects of this server to match the list.
func (c *apiClient) sync(ctx context.Context, list []store.Entry) error {
	existing, err := c.objects(ctx)
	if err != nil {
		return err
	}
	for _, e := range list {
		name := store.ObjectName(e.Name)
		if o, found := existing[name]; !found || !upToDate(o, e) {
			if err := c.apply(ctx, e); err != nil {
				return err
			}
		}
		delete(existing, name)
	}
	for name := range existing {
		if err := c.dynamic.Resource(apis.Snapshots).Delete(ctx, name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete object of snapshot %s: %w", name, err)
		}
	}
	return nil
}

// objects returns the objects of this server by name.
func (c *apiClient) objects(ctx context.Context) (map[string]apis.Snapshot, error) {
	found := map[string]apis.Snapshot{}
	opts := metav1.ListOptions{LabelSelector: apis.SnapshotNodeLabel + "=" + c.node, Limit: pageSize}
	for {
		list, err := c.dynamic.Resource(apis.Snapshots).List(ctx, opts)
		if err != nil {
			return nil, fmt.Errorf("list snapshot objects: %w", err)
		}
		for i := range list.Items {
			o, _ := apis.Decode[apis.Snapshot](&list.Items[i]) // an invalid one is not up to date
			found[list.Items[i].GetName()] = o
		}
		if opts.Continue = list.GetContinue(); opts.Continue == "" {
			return found, nil
		}
	}
}

// objectsOf returns the objects of some servers.
func (c *apiClient) objectsOf(ctx context.Context, servers []server) (list []apis.Snapshot, err error) {
	for _, s := range servers {
		found, err := (&apiClient{dynamic: c.dynamic, node: s.name}).objects(ctx)
		if err != nil {
			return nil, err
		}
		list = slices.AppendSeq(list, maps.Values(found))
	}
	return list, nil
}

func stateOf(e store.Entry) string {
	if e.Problem != "" {
		return apis.SnapshotFailed
	}
	return apis.SnapshotGood
}

// messageOf returns why a snapshot is unusable, or which volumes or images a usable one lacks.
func messageOf(e store.Entry) string {
	switch {
	case e.Problem != "":
		return e.Problem
	case e.LacksVolumes():
		return errIncomplete(e).Error()
	case e.AwaitsImages:
		return "its imported images are still being uploaded"
	case len(e.LacksImages) > 0:
		return e.ImagesError().Error()
	}
	return ""
}

func isIncomplete(e store.Entry) bool { return e.LacksVolumes() || len(e.LacksImages) > 0 }

func upToDate(o apis.Snapshot, e store.Entry) bool {
	o.Spec.Created = o.Spec.Created.UTC()
	return o.Status.State == stateOf(e) && o.Status.Message == messageOf(e) && o.Status.Incomplete == isIncomplete(e) &&
		o.Status.Verified.Equal(apiTime(e.Verified)) && o.Status.Uploaded == e.Uploaded && o.Spec == specOf(e)
}

func specOf(e store.Entry) apis.SnapshotSpec {
	return apis.SnapshotSpec{Node: e.Node, Location: e.Location, Reason: e.Reason, Pinned: e.Pinned, Created: apiTime(e.Created)}
}

// apiTime returns a time as objects have it.
func apiTime(t time.Time) time.Time {
	if t.IsZero() {
		t = time.Unix(0, 0) // the field cannot be empty
	}
	return t.UTC().Truncate(time.Second)
}

func (c *apiClient) apply(ctx context.Context, e store.Entry) error {
	meta := metav1.ObjectMeta{Name: store.ObjectName(e.Name), Labels: map[string]string{apis.SnapshotNodeLabel: c.node}}
	spec, specErr := apis.Encode(apis.SnapshotKind, apis.Snapshot{ObjectMeta: meta, Spec: specOf(e)})
	status, statusErr := apis.Encode(apis.SnapshotKind, apis.Snapshot{ObjectMeta: meta, Status: apis.SnapshotStatus{
		State: stateOf(e), Message: messageOf(e), Size: e.Size, Revision: e.Revision, Keys: int64(e.Summary.Keys),
		SHA256: e.SHA256, Verified: apiTime(e.Verified), Uploaded: e.Uploaded, Incomplete: isIncomplete(e),
	}})
	if err := cmp.Or(specErr, statusErr); err != nil {
		return err
	}
	opts := metav1.ApplyOptions{FieldManager: manager, Force: true}
	r := c.dynamic.Resource(apis.Snapshots)
	if _, err := r.Apply(ctx, store.ObjectName(e.Name), spec, opts); err != nil {
		return fmt.Errorf("update object of snapshot %s: %w", e.Name, err)
	}
	if _, err := r.ApplyStatus(ctx, store.ObjectName(e.Name), status, opts); err != nil {
		return fmt.Errorf("update object of snapshot %s: %w", e.Name, err)
	}
	return nil
}

// recordEvent creates an event of this server's node.
func (c *apiClient) recordEvent(ctx context.Context, warning bool, reason, message string) {
	kubeclient.Record(ctx, c.kube, kubeclient.Event{
		Object:  corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: c.node},
		Warning: warning, Reason: reason, Message: message, Component: "snapshots", Node: c.node,
	})
}
