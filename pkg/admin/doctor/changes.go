package doctor

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/explain/changes"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// ReadChanges adds to the evidence of a server what was changed in the applications. With a user, it reads only
// what this user may read. After an error, the evidence may still have the changes of the failing applications.
func ReadChanges(ctx context.Context, e *observe.Evidence, user rest.ImpersonationConfig) error {
	client, err := objects.ConnectAs(e.Config, user)
	if err != nil {
		return err
	}
	e.Cluster.History, err = changes.ObserveAll(ctx, *e, client, metav1.NamespaceAll)
	if err != nil {
		asUser := *e
		asUser.Client = client
		e.Cluster.History = changes.Observe(ctx, asUser, judge.Of(*e).Verdicts)
	}
	return err
}

// ReadVisibleChanges is like ReadChanges for a user who may not run the doctor on a server.
func ReadVisibleChanges(ctx context.Context, v *observe.Visible) (err error) {
	v.Cluster.History, err = changes.ObserveAll(ctx, v.Evidence, v.Client, v.Client.Namespace)
	return err
}
