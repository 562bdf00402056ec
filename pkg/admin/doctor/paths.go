package doctor

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/paths"
)

// subjectFirewall is the name of a check of the machine.
const subjectFirewall = "firewall"

// pathBlocked is the fact that pods of this node cannot reach what they need.
const pathBlocked fact = "path"

// observePaths returns a new report of kelp, or nil if it gives none in time.
func observePaths(ctx context.Context, cfg config.Config) *paths.Report {
	report, err := paths.Ask(ctx, cfg.Paths().StatusSocket)
	if err != nil {
		return nil
	}
	return &report
}

// checkPaths reports the paths of this node's pods.
func checkPaths(e Evidence) []Finding {
	report := paths.Report{}
	if e.Paths != nil {
		report = *e.Paths
	} else if p := e.reported(health.PathBlocked); p.Code != "" {
		report = paths.Report{Problem: &p, Confirmed: true}
	}
	switch p := report.Problem; {
	case p != nil && report.Confirmed && p.Severity == health.Error:
		return []Finding{problem(subjectNetwork, "the pod network of this node is blocked", p.Cause, p.Remedy).of(*p).shows(pathBlocked)}
	case p != nil && report.Confirmed:
		return []Finding{warning(subjectNetwork, "pods reach only some other nodes", p.Cause, p.Remedy).of(*p)}
	case p != nil:
		return []Finding{warning(subjectNetwork, "a path of pods has just begun to fail; a node or a pod may be starting or stopping", p.Cause, p.Remedy)}
	case !report.NotReady && report.Working() != "":
		return []Finding{good(subjectNetwork, "pods reach %s", report.Working())}
	}
	return nil
}

// needsPaths returns what explains the problem of a running pod of CoreDNS or the gateway on this node.
func needsPaths(e Evidence, p *corev1.Pod) []fact {
	packaged := p.Labels["k8s-app"] == "kube-dns" || p.Namespace == routing.Namespace
	if packaged && p.Spec.NodeName == e.Config.Node.Name && p.Status.Phase == corev1.PodRunning {
		return []fact{pathBlocked}
	}
	return nil
}

// ofService returns a finding about a Service. That of the gateway has no ready pods without the paths.
func (f Finding) ofService(namespace string) Finding {
	if namespace == routing.Namespace {
		return f.follows(pathBlocked)
	}
	return f
}
