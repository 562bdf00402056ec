package network

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

const stopSuppression = "turn off ARP suppression (neigh_suppress) and port isolation between the nodes"

// CheckFloating reports floating addresses that no machine of the cluster has, or several.
func CheckFloating(e observe.Evidence) []issue.Issue {
	if e.Status == nil && !e.IsOfServerProcess() { // the observations are those of a kelp that has stopped
		return nil
	}
	var list, states []issue.Issue
	held := 0
	down := observe.DownMachines(e)
	for _, a := range e.Floating {
		if e.Server && e.API.Fault() == "" {
			states = append(states, judgeAddress(e, a))
		}
		known := len(list)
		a.Claimants = slices.DeleteFunc(slices.Clone(a.Claimants), down.Has) // a dead machine cannot take back its claim
		name := fmt.Sprintf("floating address %s (%s)", a.Address, a.Purpose())
		switch {
		case a.MAC != "":
			list = append(list, issue.NewProblem(issue.SubjectNetwork, name+" is in use by a foreign machine", "its MAC address is "+a.MAC,
				"remove the address from that machine and from the range of your DHCP server, or use another address"))
		case len(a.Claimants) > 1:
			list = append(list, issue.NewProblem(issue.SubjectNetwork, fmt.Sprintf("%s has %d holders: %s", name, len(a.Claimants), strings.Join(a.Claimants, ", ")),
				"they do not receive each other's ARP or NDP packets", stopSuppression).WithCode(issue.ClusterProblem))
		case slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool { return n.Name == a.Node && !nodefacts.Ready(&n) }):
			list = append(list, issue.NewWarning(issue.SubjectNetwork, fmt.Sprintf("%s stays on node %s, which is not ready", name, a.Node),
				"if that machine is off, a switch or bridge responds in its place", stopSuppression))
		case a.Node != "":
			held++
		case a.Problem != "":
			list = append(list, issue.NewWarning(issue.SubjectNetwork, "this machine cannot announce "+name, a.Problem, "ip address"))
		case len(a.Services) == 0:
			list = append(list, issue.NewProblem(issue.SubjectNetwork, "no machine has "+name, "no API server in its subnet is ready", "kelp status"))
		default:
			list = append(list, issue.NewProblem(issue.SubjectNetwork, "no machine has "+name,
				"no ready node is in its subnet or, with externalTrafficPolicy Local, none of them has a ready pod of the Service", "kelp kubectl get pods -A -o wide"))
		}
		if len(list) > known && list[known].Code == "" {
			list[known].About = nameOfAddress(a)
		}
	}
	if len(list) == 0 && held > 0 {
		list = append(list, issue.NewGood(issue.SubjectNetwork, "machines of the cluster have all %d floating addresses", held))
	}
	return append(list, states...)
}

// CheckOtherLoadBalancers reports load balancers that write to the same Services as servicelb.
func CheckOtherLoadBalancers(e observe.Evidence) []issue.Issue {
	if e.Config.Disabled(names.ServiceLB) {
		return nil
	}
	pods := map[string]string{} // one of each load balancer
	for _, p := range e.Cluster.Pods {
		for _, c := range p.Spec.Containers {
			if name := loadBalancerOf(c); name != "" && pods[name] == "" && p.Status.Phase == corev1.PodRunning {
				pods[name] = p.Namespace + "/" + p.Name
			}
		}
	}
	var list []issue.Issue
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		list = append(list, issue.NewWarning(issue.SubjectServices, fmt.Sprintf("%s runs beside servicelb, in pod %s", name, pods[name]),
			"both assign addresses to Services of type LoadBalancer without a loadBalancerClass, and may announce the same addresses",
			"remove "+name+", and set network.loadBalancerAddresses and api.virtualAddress instead", "or add servicelb to components.disable"))
	}
	return list
}

// loadBalancerOf returns the name of the load balancer in a container, or "". Mirrors keep the end
// of an image's name.
func loadBalancerOf(c corev1.Container) string {
	image, _, _ := strings.Cut(c.Image, "@")
	name, _, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], ":")
	switch {
	case strings.Contains(image, "metallb") && !strings.Contains(name, "operator"):
		return "MetalLB"
	case strings.HasPrefix(name, "kube-vip"):
		return "kube-vip"
	}
	return ""
}
