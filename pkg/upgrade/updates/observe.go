package updates

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
	"github.com/kelp-project/kelp/pkg/version"
)

// recordedAddress returns what install.sh has written on this machine, or "".
func recordedAddress(p config.Paths) string {
	text, _ := os.ReadFile(p.ReleasesURL) // most other ways to install write none
	return strings.TrimSpace(string(textfile.Decode(text)))
}

func sourceOf(settings config.Updates, recorded string) Source {
	if settings.URL == config.NoUpdatesURL {
		return Source{}
	}
	return Source{URL: cmp.Or(settings.URL, recorded), KeyFile: settings.PublicKeyFile}
}

func serversAmong(machines []registry.Machine) []registry.Machine {
	return slices.DeleteFunc(slices.Clone(machines), func(m registry.Machine) bool { return m.Role != registry.Server || m.State == registry.Evicted })
}

// factsOf returns the facts about the machines. Self is the name of this server.
func factsOf(nodes []*corev1.Node, servers []registry.Machine, self string) Facts {
	f := Facts{Now: time.Now(), Own: releases.Built(version.Version), Servers: len(servers)}
	rank := map[string]int{}
	for _, m := range servers {
		rank[m.Name] = -2
		if !slices.ContainsFunc(nodes, func(n *corev1.Node) bool { return n.Name == m.Name }) {
			f.WithoutNode = append(f.WithoutNode, m.Name)
		}
	}
	rank[self] = -1
	for _, n := range nodes {
		report, _ := restartreport.Of(n)
		f.Nodes = append(f.Nodes, Node{
			Name:         n.Name,
			Server:       rank[n.Name] < 0,
			Ready:        nodefacts.Ready(n),
			Version:      n.Status.NodeInfo.KubeletVersion,
			Architecture: n.Status.NodeInfo.Architecture,
			Report:       report,
		})
	}
	slices.SortFunc(f.Nodes, func(a, b Node) int { return cmp.Or(rank[a.Name]-rank[b.Name], cmp.Compare(a.Name, b.Name)) })
	return f
}

// withAPIUse completes a catalog that has just been read.
func (c Catalog) withAPIUse(ctx context.Context, clients kubeclient.Set, servers []registry.Machine) Catalog {
	if !slices.ContainsFunc(c.List.Releases, func(r releases.Release) bool { return minorOf(r.Version) > minorOf(version.Version) }) {
		return c
	}
	if client, err := peer.ForConfig(clients.Config); err == nil { // otherwise it says that it could not check
		c.APIs = askForAPIUse(ctx, client, servers)
	}
	return c
}

// Check reads the list now, and returns what the planner would make of it. It stores nothing.
func Check(ctx context.Context, cfg config.Config) (Summary, error) {
	kubeconfig := pki.KubeconfigOf(cfg.Paths(), pki.Kelp)
	if !atomicfile.Exists(kubeconfig) {
		return Summary{}, hint.New("this machine is not a server", "run kelp upgrade --check on a server")
	}
	clients, err := kubeclient.Connect(kubeconfig, userAgent)
	if err != nil {
		return Summary{}, err
	}
	limited, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	list, err := clients.Kube.CoreV1().Nodes().List(limited, metav1.ListOptions{})
	if err != nil {
		return Summary{}, hint.Wrap(fmt.Errorf("list nodes: %w", err), "kelp status shows whether kelp runs")
	}
	var nodes []*corev1.Node
	for i := range list.Items {
		nodes = append(nodes, &list.Items[i])
	}
	documents := state.Open(cfg)
	defer documents.Close()
	s, stateErr := Read(limited, documents)
	catalog, catalogErr := state.Get[Catalog](limited, documents, catalogDocument)
	machines, err := registry.List(limited, documents)
	if err := cmp.Or(stateErr, catalogErr, err); err != nil {
		return Summary{}, err
	}
	servers := serversAmong(machines)
	f := factsOf(nodes, servers, cfg.Node.Name)
	f.Settings = cfg.Updates
	from := sourceOf(cfg.Updates, cmp.Or(recordedAddress(cfg.Paths()), s.Recorded))
	f.Catalog = catalog.refresh(ctx, from, f.Now).withAPIUse(ctx, clients, servers)
	s.summarize(f)
	s.Summary.Problem = f.Catalog.fault(f.Now)
	return s.Summary, nil
}
