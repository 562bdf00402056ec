package changes

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// These limit the cost of a pass in which many applications fail.
const (
	observeTimeout = 4 * time.Second
	mostNamespaces = 10
	mostSettings   = 1000
)

// Observe reads the History of the applications that have an alert. It sends no request if there is none.
// If a request fails, the result omits its namespace, and no change is named there.
func Observe(ctx context.Context, e observe.Evidence, list issue.Verdicts) objects.History {
	var failing []objects.Name
	var namespaces []string
	for _, v := range list {
		if HasAlert(v) {
			failing = append(failing, v.Object())
			namespaces = append(namespaces, v.Namespace)
		}
	}
	if len(failing) == 0 {
		return objects.History{}
	}
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	e.Cluster.History = objects.History{}
	for i := 0; i < len(namespaces) && len(e.Cluster.History.Namespaces) < mostNamespaces; i++ {
		if e.Cluster.History.Covers(namespaces[i]) {
			continue
		}
		h, err := read(ctx, e, e.Client, namespaces[i])
		if err != nil {
			break
		}
		e.Cluster.History = h
		namespaces = append(namespaces, newGraph(e).namespacesNeededBy(failing)...)
	}
	return e.Cluster.History
}

// ObserveAll reads the History of all applications in a namespace, or in all namespaces if its name is empty.
func ObserveAll(ctx context.Context, e observe.Evidence, client objects.Client, namespace string) (objects.History, error) {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	e.Cluster.History = objects.History{}
	return read(ctx, e, client, namespace)
}

// read returns the History of the evidence with a further namespace.
func read(ctx context.Context, e observe.Evidence, client objects.Client, namespace string) (objects.History, error) {
	h, err := client.ReadHistory(ctx, e.Cluster.History, namespace)
	if err != nil {
		return objects.History{}, err
	}
	if h.Settings == nil {
		h.Settings = map[objects.Name]objects.Setting{}
	}
	e.Cluster.History = h
	g := newGraph(e)
	if err := client.ReadSettings(ctx, h.Settings, g.settingsIn(namespace), g.shared.ServiceNames()); err != nil {
		return objects.History{}, err
	}
	return h, nil
}

// settingsIn returns the ConfigMaps and Secrets that the workloads and sites of a namespace refer to.
func (g *graph) settingsIn(namespace string) (names []objects.Name) {
	seen := map[objects.Name]bool{}
	for _, n := range g.subjects() {
		if namespace != metav1.NamespaceAll && n.Name.Namespace != namespace {
			continue
		}
		for _, name := range g.needs(n) {
			isSetting := name.Kind == objects.ConfigMap || name.Kind == objects.Secret
			if isSetting && name.Name != "" && !seen[name] && len(names) < mostSettings {
				names = append(names, name)
			}
			seen[name] = true
		}
	}
	return names
}

// namespacesNeededBy returns the namespaces that some applications reach into, and that were not read yet.
func (g *graph) namespacesNeededBy(subjects []objects.Name) (namespaces []string) {
	for _, subject := range subjects {
		if g.nodes[subject] == nil {
			continue
		}
		for _, n := range g.application(g.nodes[subject]) {
			for _, name := range g.needs(n) {
				isNew := name.Namespace != "" && !g.Cluster.History.Covers(name.Namespace)
				if isNew && !slices.Contains(namespaces, name.Namespace) {
					namespaces = append(namespaces, name.Namespace)
				}
			}
		}
	}
	return namespaces
}
