package config

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	kubelet "k8s.io/kubelet/pkg/apis"
)

func (k *checker) node() {
	n := k.cfg.Node
	if problems := validation.IsDNS1123Subdomain(n.Name); len(problems) > 0 {
		k.addf("node.name", "%q is not a valid node name: %s", n.Name, short(problems[0]))
	} else if len(n.Name) > validation.LabelValueMaxLength && !k.cfg.Components.DisableAgent {
		k.addf("node.name", "%q has %d characters, but the label kubernetes.io/hostname of a node can have %d; set a shorter name", n.Name, len(n.Name), validation.LabelValueMaxLength)
	}
	for i, a := range n.IPs {
		if !a.IsGlobalUnicast() {
			k.addf("node.ips", "%s cannot be reached from other nodes", a)
		}
		for _, other := range n.IPs[:i] {
			if other.Is6() == a.Is6() {
				k.addf("node.ips", "%s and %s are both %s; use one address per IP family", other, a, family(a))
			}
		}
	}
	k.nodeFamilies()
	for _, a := range n.ExternalIPs {
		if !a.IsGlobalUnicast() {
			k.addf("node.externalIPs", "%s cannot be reached from other machines", a)
		}
	}
	k.labels()
	k.taints()
	k.providerID()
}

// nodeFamilies checks that the node has an address of each IP family of the cluster, and the one of
// the primary family first.
func (k *checker) nodeFamilies() {
	ips, cidrs := k.cfg.Node.IPs, k.cfg.Network.ClusterCIDRs
	if len(ips) == 0 || len(cidrs) == 0 {
		return // reported by Complete or network
	}
	for _, p := range cidrs {
		if !slices.ContainsFunc(ips, func(a netip.Addr) bool { return a.Is6() == p.Addr().Is6() }) {
			k.addf("node.ips", "missing %s address for network.clusterCIDRs %s (%s)", family(p.Addr()), p, k.origins[clusterCIDRs])
		}
	}
	if len(ips) > 1 && ips[0].Is6() != cidrs[0].Addr().Is6() {
		k.addf("node.ips", "%s is first, but the first pod CIDR is %s; set the %s address first", ips[0], cidrs[0], family(cidrs[0].Addr()))
	}
}

// WorkerLabel is the label for the role that kubectl get nodes shows. Kubelets cannot set it, so
// servers do.
const WorkerLabel = "node-role.kubernetes.io/worker"

// CheckLabels returns an error if a label or taint is invalid, or if a node must not set it on
// itself. Servers call it for joining nodes, because some labels attract the pods of other users.
func (n Node) CheckLabels() error {
	k := &checker{cfg: Config{Node: n}}
	k.labels()
	k.taints()
	return errors.Join(k.errs...)
}

// KubeletLabels returns the labels that the kubelet can set when it registers the node.
func (n Node) KubeletLabels() []string {
	return slices.DeleteFunc(slices.Clone(n.Labels), func(label string) bool { return strings.HasPrefix(label, WorkerLabel+"=") })
}

func (k *checker) labels() {
	seen := map[string]bool{}
	for _, label := range k.cfg.Node.Labels {
		key, value, found := strings.Cut(label, "=")
		switch problem := labelProblem(key, value); {
		case !found:
			k.addf("node.labels", "invalid label %q; use KEY=VALUE", label)
		case problem != "":
			k.addf("node.labels", "invalid label %q: %s", label, problem)
		case seen[key]:
			k.addf("node.labels", "duplicate label %q", key)
		case isKubernetes(key) && !kubelet.IsKubeletLabel(key) && key != WorkerLabel:
			k.addf("node.labels", "label %q is reserved for Kubernetes; use kubectl label node", label)
		}
		seen[key] = true
	}
}

// labelProblem returns what is wrong with a label, or "".
func labelProblem(key, value string) string {
	for _, problem := range slices.Concat(validation.IsQualifiedName(key), validation.IsValidLabelValue(value)) {
		return short(problem)
	}
	return ""
}

// isKubernetes reports whether a label has a prefix of Kubernetes. It matches the kubelet's check
// of
// --node-labels.
func isKubernetes(key string) bool {
	namespace, _, found := strings.Cut(key, "/")
	if !found {
		return false
	}
	for _, domain := range []string{"kubernetes.io", "k8s.io"} {
		if namespace == domain || strings.HasSuffix(namespace, "."+domain) {
			return true
		}
	}
	return false
}

var effects = []string{"NoSchedule", "PreferNoSchedule", "NoExecute"}

func (k *checker) taints() {
	seen := map[string]bool{}
	for _, taint := range k.cfg.Node.Taints {
		i := max(0, strings.LastIndex(taint, ":"))
		rest, effect := taint[:i], strings.TrimPrefix(taint[i:], ":")
		key, value, _ := strings.Cut(rest, "=")
		id := fmt.Sprintf("%s:%s", key, effect)
		switch problem := labelProblem(key, value); {
		case rest == "":
			k.addf("node.taints", "invalid taint %q; use KEY=VALUE:EFFECT", taint)
		case !slices.Contains(effects, effect):
			k.addf("node.taints", "invalid taint %q: effect %q is not one of %s%s", taint, effect, strings.Join(effects, ", "), didYouMean(effect, effects))
		case problem != "":
			k.addf("node.taints", "invalid taint %q: %s", taint, problem)
		case seen[id]:
			k.addf("node.taints", "duplicate taint %q", id)
		}
		seen[id] = true
	}
}
