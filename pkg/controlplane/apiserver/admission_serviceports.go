package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	core "k8s.io/kubernetes/pkg/apis/core"
)

// servicePortsName is the plugin's name for disable-admission-plugins.
const servicePortsName = "ServicePortRestriction"

// servicePorts prevents Services from hijacking ports of nodes. kube-proxy forwards every port of a
// Service on all of its external and load balancer addresses, so the service load balancer has to
// check first that a new port is free.
type servicePorts struct {
	*admission.Handler
	client kubernetes.Interface
	nodes  corelisters.NodeLister
}

var _ admission.ValidationInterface = &servicePorts{}

// addServicePorts adds and enables the plugin.
func addServicePorts(opts *options.ServerRunOptions) {
	addPlugin(opts, servicePortsName, &servicePorts{Handler: admission.NewHandler(admission.Create, admission.Update)})
}

// SetExternalKubeClientSet implements initializer.WantsExternalKubeClientSet.
func (p *servicePorts) SetExternalKubeClientSet(client kubernetes.Interface) { p.client = client }

// SetExternalKubeInformerFactory implements initializer.WantsExternalKubeInformerFactory.
func (p *servicePorts) SetExternalKubeInformerFactory(f informers.SharedInformerFactory) {
	nodes := f.Core().V1().Nodes()
	p.nodes = nodes.Lister()
	p.SetReadyFunc(nodes.Informer().HasSynced)
}

// ValidateInitialization returns an error if the plugin is not initialized.
func (p *servicePorts) ValidateInitialization() error {
	if p.client == nil || p.nodes == nil {
		return errors.New("missing client or node lister")
	}
	return nil
}

// Validate rejects node addresses in externalIPs. If a Service gets a new port, it removes the load
// balancer addresses until the port is checked.
func (p *servicePorts) Validate(ctx context.Context, a admission.Attributes, _ admission.ObjectInterfaces) error {
	if a.GetResource().GroupResource() != core.Resource("services") || a.GetSubresource() != "" {
		return nil
	}
	now, ok := a.GetObject().(*core.Service)
	if !ok {
		return nil
	}
	old, _ := a.GetOldObject().(*core.Service) // nil for a new Service
	if err := p.checkExternalIPs(a, now, old); err != nil {
		return err
	}
	if old == nil || a.IsDryRun() || !slices.ContainsFunc(old.Status.LoadBalancer.Ingress, func(i core.LoadBalancerIngress) bool { return lacksPort(i, now) }) {
		return nil
	}
	return p.removeAddresses(ctx, a)
}

func (p *servicePorts) checkExternalIPs(a admission.Attributes, now, old *core.Service) error {
	//lint:ignore SA1019 the API server accepts them until they are removed
	added := slices.DeleteFunc(slices.Clone(now.Spec.ExternalIPs), func(ip string) bool { return old != nil && slices.Contains(old.Spec.ExternalIPs, ip) })
	if len(added) == 0 {
		return nil
	}
	if !p.WaitForReady() {
		return admission.NewForbidden(a, errors.New("nodes are not listed yet: try again"))
	}
	nodes, err := p.nodes.List(labels.Everything())
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	for _, n := range nodes {
		for _, address := range n.Status.Addresses {
			if slices.Contains(added, address.Address) {
				return admission.NewForbidden(a, fmt.Errorf("spec.externalIPs: %s is an address of node %s; use type: LoadBalancer, which assigns the nodes' addresses if the ports are free", address.Address, n.Name))
			}
		}
	}
	return nil
}

// lacksPort reports whether one of the Service's ports is missing from an address with a list of
// ports. Other load balancers do not list ports.
func lacksPort(i core.LoadBalancerIngress, s *core.Service) bool {
	return len(i.Ports) > 0 && slices.ContainsFunc(s.Spec.Ports, func(p core.ServicePort) bool {
		return !slices.ContainsFunc(i.Ports, func(have core.PortStatus) bool {
			return have.Port == p.Port && have.Protocol == cmp.Or(p.Protocol, core.ProtocolTCP)
		})
	})
}

// removeAddresses removes the addresses from the status and returns a conflict, so that the API
// server or the client retries the update.
func (p *servicePorts) removeAddresses(ctx context.Context, a admission.Attributes) error {
	patch := []byte(`{"status":{"loadBalancer":{"ingress":null}}}`)
	if _, err := p.client.CoreV1().Services(a.GetNamespace()).Patch(ctx, a.GetName(), types.MergePatchType, patch, metav1.PatchOptions{}, "status"); err != nil {
		return fmt.Errorf("remove load balancer addresses of Service %s/%s: %w", a.GetNamespace(), a.GetName(), err)
	}
	return apierrors.NewConflict(a.GetResource().GroupResource(), a.GetName(), errors.New("load balancer addresses were removed until the new ports are checked: try again"))
}
