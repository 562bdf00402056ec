package addons

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
)

// CheckManifests reports manifests that were not applied, and objects whose manifest no longer
// exists.
func CheckManifests(e observe.Evidence) []issue.Issue {
	list := checkOrphans(e)
	applied := 0
	for _, o := range e.Cluster.Addons {
		if waiting := checkDeleting(e, o); waiting.Text != "" {
			list = append(list, waiting)
			continue
		}
		if o.Status.State != apis.AddonFailed {
			applied++
			continue
		}
		list = append(list, withTraefikKinds(describeFailed(&o)))
	}
	if len(list) == 0 && applied > 0 {
		list = append(list, issue.NewGood(issue.SubjectManifests, "%d manifests are applied or disabled", applied))
	}
	return list
}

// maxDeletion is how long the deletion of an object normally takes at most.
const maxDeletion = 2 * time.Minute

// checkDeleting reports a manifest that waits for the deletion of an old object.
func checkDeleting(e observe.Evidence, o apis.Addon) issue.Issue {
	since, message := o.Status.Applied, o.Status.Message
	if o.Status.State != apis.AddonApplying || message == "" || since.IsZero() || e.Now.Sub(since) < maxDeletion {
		return issue.Issue{}
	}
	return issue.NewProblem(issue.SubjectManifests, o.Spec.File+" is not applied completely yet", message, suggest.Describe("addon", &o))
}

func checkOrphans(e observe.Evidence) []issue.Issue {
	var list []issue.Issue
	found := orphans(e)
	for _, o := range e.Cluster.Addons {
		if apis.KeepsData(o.Name, o.Spec.Server) {
			list = append(list, describeKept(o))
			found[o.Spec.Server] = slices.DeleteFunc(found[o.Spec.Server], func(name string) bool { return name == o.Name })
		}
	}
	maps.DeleteFunc(found, func(_ string, names []string) bool { return len(names) == 0 })
	for _, server := range slices.Sorted(maps.Keys(found)) {
		cause := "its manifests directory is new or was emptied, or the cluster was restored"
		if removed(e, server) {
			cause = "the server left the cluster"
		}
		list = append(list, issue.NewWarning(issue.SubjectManifests, fmt.Sprintf("manifests of server %q no longer exist, but their objects do", server), cause,
			"to manage the objects again, copy the files to "+e.Config.Paths().Manifests+" on a server",
			suggest.Deleting("to delete all their objects, also namespaces and claims with their data", suggest.Command(append([]string{"kelp", "addon", "delete"}, found[server]...)...))))
	}
	return list
}

// describeKept reports the objects with data that have left a file.
func describeKept(o apis.Addon) issue.Issue {
	text := fmt.Sprintf("objects with data are orphaned: they are no longer in the manifest %s on server %q", o.Spec.File, o.Spec.Server)
	return issue.NewWarning(issue.SubjectManifests, text, o.Status.Message,
		"to manage the objects again, put them back into a manifest",
		suggest.Deleting("to delete them, with the data of their claims", suggest.Command("kelp", "addon", "delete", o.Name)))
}

// orphans returns the names of the Addons whose manifest no longer exists, by server.
func orphans(e observe.Evidence) map[string][]string {
	found := map[string][]string{}
	for _, o := range e.Cluster.Addons {
		server := o.Spec.Server
		if server != "" && (o.Status.State == apis.AddonOrphaned || removed(e, server)) {
			found[server] = append(found[server], o.GetName())
		}
	}
	return found
}

// removed reports whether a server left the cluster: it has neither a Node nor an etcd member. It
// returns false if one of these cannot be listed.
func removed(e observe.Evidence, server string) bool {
	switch {
	case server == e.Config.Node.Name, e.Cluster.Errs["nodes"] != "", e.Datastore.Err != "":
		return false
	case e.Datastore.External() && e.Config.Components.DisableAgent:
		return false // its servers have neither
	}
	return !slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool { return n.Name == server }) &&
		!slices.ContainsFunc(e.Datastore.Members, func(m voters.Member) bool { return m.Name == server })
}

// Orphans returns the names of the Addons whose manifest no longer exists. It works only on
// servers.
func Orphans(ctx context.Context, cfg config.Config) ([]string, error) {
	client, err := objects.Connect(cfg, true)
	if err != nil {
		return nil, err
	}
	e := observe.Evidence{Config: cfg, Datastore: observe.ObserveDatastore(ctx, cfg)}
	var nodesErr, addonsErr error
	e.Cluster.Nodes, nodesErr = client.Nodes(ctx)
	e.Cluster.Addons, addonsErr = client.Addons(ctx)
	if err := errors.Join(nodesErr, addonsErr); err != nil {
		return nil, fmt.Errorf("list addons and nodes: %w", err)
	}
	return slices.Concat(slices.Collect(maps.Values(orphans(e)))...), nil
}
