package apiserver

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apiserver/pkg/admission"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	core "k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/kubernetes/pkg/auth/nodeidentifier"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

// nodeClaimsName is the plugin's name for disable-admission-plugins.
const nodeClaimsName = "NodeAddressRestriction"

// nodeClaims prevents a node from claiming addresses, pod CIDRs and a provider ID of others. Other
// nodes route pod traffic, and API servers connect to kubelets, based on Node objects.
type nodeClaims struct {
	*admission.Handler
	identifier nodeidentifier.NodeIdentifier
	check      func(ctx context.Context, node string, claims registry.Claims) error
}

var _ admission.ValidationInterface = nodeClaims{}

// addNodeClaims adds and enables the plugin.
func addNodeClaims(opts *options.ServerRunOptions, check func(context.Context, string, registry.Claims) error) {
	addPlugin(opts, nodeClaimsName, nodeClaims{admission.NewHandler(admission.Create, admission.Update), nodeidentifier.NewDefaultNodeIdentifier(), check})
}

// Validate rejects a node's claims that do not match the machine registry.
func (p nodeClaims) Validate(ctx context.Context, a admission.Attributes, _ admission.ObjectInterfaces) error {
	name, isNode := p.identifier.NodeIdentity(a.GetUserInfo())
	node, ok := a.GetObject().(*core.Node)
	if !isNode || !ok {
		return nil
	}
	old, _ := a.GetOldObject().(*core.Node)
	claims, err := claimsOf(node, old)
	if err == nil {
		err = p.check(ctx, name, claims)
	}
	if err != nil {
		return admission.NewForbidden(a, err)
	}
	return nil
}

// claimsOf returns the claims that a node adds to its Node object. Existing ones were checked
// before, or come from a controller or an administrator.
func claimsOf(node, old *core.Node) (registry.Claims, error) {
	if old == nil {
		old = &core.Node{}
	}
	var claims registry.Claims
	if node.Spec.ProviderID != old.Spec.ProviderID {
		claims.ProviderID = node.Spec.ProviderID
	}
	addresses := publicAddresses(node, old)
	for _, a := range node.Status.Addresses {
		switch {
		case slices.Contains(old.Status.Addresses, a):
		case a.Type == core.NodeInternalIP || a.Type == core.NodeExternalIP:
			addresses = append(addresses, a.Address)
		case a.Address != node.Name: // API servers may connect to names, too
			return claims, fmt.Errorf("%s %q is not the node's name", a.Type, a.Address)
		}
	}
	for _, text := range addresses {
		ip, err := netip.ParseAddr(text)
		if err != nil {
			return claims, fmt.Errorf("parse address: %w", err)
		}
		claims.Addresses = append(claims.Addresses, ip)
	}
	for _, text := range node.Spec.PodCIDRs {
		if slices.Contains(old.Spec.PodCIDRs, text) {
			continue
		}
		r, err := netip.ParsePrefix(text)
		if err != nil {
			return claims, fmt.Errorf("parse pod CIDR: %w", err)
		}
		claims.PodCIDRs = append(claims.PodCIDRs, r)
	}
	return claims, nil
}

// flannelPrefix is the prefix of flannel's annotations. Those that contain "public-ip" are the
// addresses to which other nodes send pod traffic.
const flannelPrefix = "flannel.alpha.coreos.com/"

// publicAddresses returns the addresses that a node adds to flannel's annotations, except for those
// that an administrator has set with the suffix -overwrite.
func publicAddresses(node, old *core.Node) []string {
	var added []string
	for key, value := range node.Annotations {
		if !strings.HasPrefix(key, flannelPrefix) || !strings.Contains(key, "public-ip") || old.Annotations[key] == value {
			continue
		}
		if old.Annotations[key+"-overwrite"] != value {
			added = append(added, value)
		}
	}
	return added
}
