package doctor

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
)

func addonObject(name, server string, state apis.AddonState) apis.Addon {
	return apis.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "kube-system"},
		Spec:       apis.AddonSpec{File: name + ".yaml", Server: server},
		Status:     apis.AddonStatus{State: state},
	}
}

func TestOrphanedManifests(t *testing.T) {
	t.Parallel()
	const applied = "manifests are applied or disabled"
	with := func(change func(*observe.Evidence), addons ...apis.Addon) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Cluster.Addons = addons
			change(e)
		}
	}
	same := func(*observe.Evidence) {}
	for name, f := range map[string]fault{
		"new directory": {with(same, addonObject("web.main", "main", "Orphaned"), addonObject("db.main", "main", "Orphaned"), addonObject("app.main", "main", "Applied")), issue.Warning,
			[]string{`manifests: manifests of server "main" no longer exist, but their objects do`, "the cluster was restored", "copy the files to /var/lib/kelp/server/manifests", "kelp addon delete web.main db.main"}},
		"objects with data": {with(same, addonObject("db.main.orphaned", "main", "Orphaned")), issue.Warning,
			[]string{"objects with data are orphaned", "put them back into a manifest", "kelp addon delete db.main.orphaned"}},
		"a server that left":           {with(same, addonObject("web.two", "two", "Applied")), issue.Warning, []string{`manifests: manifests of server "two"`, "the server left the cluster", "kelp addon delete web.two"}},
		"name with an escape sequence": {with(same, addonObject("web.two", "two\x1b[2J", "Applied")), issue.Warning, []string{`"two\x1b[2J"`}},
		"packaged components":          {with(same, addonObject("coredns", "", "Applied")), issue.Good, []string{"manifests: 1 " + applied}},
		"server without a node":        {with(func(e *observe.Evidence) { e.Datastore.Members = []voters.Member{{Name: "two"}} }, addonObject("web.two", "two", "Applied")), issue.Good, []string{"manifests: 1 " + applied}},
		"nodes that cannot be listed": {with(func(e *observe.Evidence) {
			e.Cluster.Nodes, e.Cluster.Errs = nil, map[string]string{"nodes": "forbidden"}
		}, addonObject("web.two", "two", "Applied")), issue.Good, []string{"manifests: 1 " + applied}},
		"members that cannot be listed": {with(func(e *observe.Evidence) { e.Datastore.Err = "timeout" }, addonObject("web.two", "two", "Applied")), issue.Good, []string{"manifests: 1 " + applied}},
		"servers without agents": {with(func(e *observe.Evidence) {
			e.Datastore.Kind, e.Config.Components.DisableAgent = config.DatastoreExternal, true
		}, addonObject("web.two", "two", "Applied")), issue.Good, []string{"manifests: 1 " + applied}},
	} {
		f.check(t, name)
	}
}
