package network

import (
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
)

const (
	// slowDNS is a response time that applications notice.
	slowDNS = time.Second
	// coreDNSStart is how long the first start of CoreDNS may take on a slow machine.
	coreDNSStart = 30 * time.Second

	coreDNSLogs = "kelp kubectl -n kube-system logs deploy/coredns"
)

// CheckDNS reports why the cluster DNS does not resolve names.
func CheckDNS(e observe.Evidence) []issue.Issue {
	if e.DNS.Server == "" || e.Lacks("deployments", "backends", "endpointslices") {
		return nil
	}
	if len(e.DNS.Silent) > 0 {
		return []issue.Issue{silentUpstreamsFinding(e)}
	}
	if e.DNS.OutsideErr != "" {
		return []issue.Issue{outsideDNSFinding(e)}
	}
	d := coreDNS(e.Cluster)
	if e.DNS.Err == "" && e.DNS.Latency < slowDNS {
		return []issue.Issue{issue.NewGood(issue.SubjectDNS, "%s resolves %s in %s", e.DNS.Server, e.DNS.Name, e.DNS.Latency.Round(100*time.Microsecond))}
	}
	if e.DNS.Err == "" {
		return []issue.Issue{issue.NewWarning(issue.SubjectDNS, fmt.Sprintf("%s took %s to resolve %s", e.DNS.Server, e.DNS.Latency.Round(time.Millisecond), e.DNS.Name), "", dnsLogs(d), "kelp kubectl -n kube-system top pods")}
	}
	text := fmt.Sprintf("%s does not resolve %s", e.DNS.Server, e.DNS.Name)
	if d != nil && d.Status.Replicas > 0 && d.Status.AvailableReplicas == 0 {
		if age := e.Now.Sub(d.CreationTimestamp.Time); age < coreDNSStart {
			return []issue.Issue{issue.NewWarning(issue.SubjectDNS, text, "CoreDNS is starting: it was deployed "+duration.HumanDuration(age)+" ago", "kelp kubectl -n kube-system rollout status deploy/coredns --timeout=2m")}
		}
	}
	cause, next := dnsCause(e, d)
	if cause != "" {
		f := issue.NewProblem(issue.SubjectDNS, text, cause, next...).Follows(issue.PathBlocked)
		if d != nil && d.Status.AvailableReplicas == 0 {
			f.About = objects.NameOf("Deployment", d)
		}
		return []issue.Issue{f}
	}
	cause = "CoreDNS is ready, but its responses do not arrive: " + e.DNS.Err
	f := issue.NewProblem(issue.SubjectDNS, text, cause, dnsLogs(d), suggest.ComponentStatus(names.KubeProxy), suggest.ComponentStatus(names.Network))
	return []issue.Issue{f.Follows(issue.PathBlocked, issue.PodNetwork)}
}

// coreDNS returns the deployment of CoreDNS, or nil if it does not exist.
func coreDNS(c objects.Cluster) *appsv1.Deployment {
	for i := range c.Deployments {
		if d := &c.Deployments[i]; d.Namespace == "kube-system" && d.Name == "coredns" {
			return d
		}
	}
	return nil
}

// dnsLogs returns the command that shows the log of CoreDNS, or its pods if an operator has deployed
// it under another name.
func dnsLogs(d *appsv1.Deployment) string {
	if d == nil {
		return "kelp kubectl -n kube-system get pods -l k8s-app=kube-dns"
	}
	return coreDNSLogs
}

// dnsCause returns what is wrong with CoreDNS or its Service, or "" if nothing is.
func dnsCause(e observe.Evidence, d *appsv1.Deployment) (cause string, next []string) {
	service := e.Cluster.DNS
	restore := suggest.RestartServer(e) + ", which restores the packaged components"
	switch {
	case !e.Server:
		return "an agent cannot read the state of CoreDNS: " + e.DNS.Err, []string{"on a server: kelp doctor", suggest.ComponentStatus(names.KubeProxy), suggest.ComponentStatus(names.Network)}
	case service == nil:
		return "the Service kube-dns does not exist", []string{restore, "kelp kubectl get addons -A"}
	case d != nil && d.Spec.Replicas != nil && *d.Spec.Replicas == 0:
		return "CoreDNS is scaled to 0", []string{"kelp kubectl -n kube-system scale deploy/coredns --replicas=1"}
	case d != nil && d.Status.AvailableReplicas == 0:
		return "no pod of CoreDNS is ready", []string{"kelp kubectl -n kube-system get pods -l k8s-app=kube-dns", coreDNSLogs}
	case !slices.Contains(service.Spec.ClusterIPs, e.DNS.Server):
		return fmt.Sprintf("the Service kube-dns has the address %s, but pods use %s", strings.Join(service.Spec.ClusterIPs, ", "), e.DNS.Server),
			[]string{suggest.Deleting("delete that Service", "kelp kubectl -n kube-system delete service kube-dns"), restore}
	case objects.ReadyEndpoints(e.Cluster.DNSSlices...) == 0:
		return "the Service kube-dns has no ready endpoints", []string{"kelp kubectl -n kube-system get service kube-dns -o jsonpath={.spec.selector}", restore}
	}
	if strings.Contains(e.DNS.Err, "no such host") || strings.Contains(e.DNS.Err, "server misbehaving") {
		next = []string{dnsLogs(d)}
		if d != nil {
			next = append(next, "kelp kubectl -n kube-system get configmap coredns -o yaml")
		}
		return "CoreDNS responds with an error: " + e.DNS.Err, next
	}
	return "", nil
}
