package sites

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/addons/servicelb"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// checkAddressRequests returns one finding for all Services that have other addresses than they request.
// A Service without an address has its request in the cause of that problem.
func checkAddressRequests(e observe.Evidence) []issue.Issue {
	if e.Config.Disabled(names.ServiceLB) {
		return nil // nothing removes its earlier conditions
	}
	var services issue.Groups
	var requests []string
	for i := range e.Cluster.LoadBalancers {
		s := &e.Cluster.LoadBalancers[i]
		cause := servicelb.IgnoredRequest(s)
		if cause == "" || len(s.Status.LoadBalancer.Ingress) == 0 {
			continue
		}
		name := s.Namespace + "/" + s.Name
		text := "Service " + name + " has the address " + s.Status.LoadBalancer.Ingress[0].IP + " instead of the address that it requests"
		f := issue.NewWarning(issue.SubjectServices, text, cause, suggest.Describe("service", s))
		f.About = objects.Name{Namespace: s.Namespace, Name: s.Name}
		services.Add("request", f)
		requests = append(requests, servicelb.Requests(s)...)
	}
	list := services.Issues()
	slices.Sort(requests)
	requests = slices.Compact(requests)
	if len(requests) > 1 {
		list[0].Details = append(list[0].Details, "they request "+issue.FirstNames(requests))
	}
	return list
}

// adviseOtherClass returns the ways out for a Service whose loadBalancerClass no controller serves, with all
// settings that kelp needs to serve it.
func adviseOtherClass(e observe.Evidence, s *corev1.Service) []string {
	advice := []string{"install or check this controller, or re-create the Service without loadBalancerClass"}
	if e.Config.Disabled(names.ServiceLB) {
		advice = append(advice, references.Enable(names.ServiceLB))
	}
	isInPool := func(text string) bool {
		address, _ := netip.ParseAddr(text) // no range contains an invalid address
		return slices.ContainsFunc(e.Config.Network.LoadBalancerAddresses, func(r config.AddressRange) bool { return r.Contains(address) })
	}
	if outside := slices.DeleteFunc(servicelb.Requests(s), isInPool); len(outside) > 0 {
		advice = append(advice, "kelp assigns the requested address "+issue.FirstNames(outside)+" only if network.loadBalancerAddresses contains it")
	}
	return advice
}

// adviseOwnAddress returns how a Service with a conflict gets an address. It needs no annotation for that: it
// lacks an address of its own only because none is free. If it requests a specific address, its condition says
// why it does not get that address.
func adviseOwnAddress(s *corev1.Service, conflict *metav1.Condition) []string {
	if len(servicelb.Requests(s)) > 0 || s.Namespace == routing.Namespace || !servicelb.NeedsFreeAddress(s, conflict) {
		return nil
	}
	return []string{"to give the Service an address of its own, add a free address to network.loadBalancerAddresses, and restart kelp on all machines"}
}
