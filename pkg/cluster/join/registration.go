package join

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/pki"
)

// maxExternal is how many external addresses a node can have.
const maxExternal = 8

// registration completes what a machine asks to register with its key and its proof for the name.
// The certificate request is that for the kubelet, PEM.
func (s *Server) registration(ctx context.Context, r request, want registry.Request, certificateRequest string) (registry.Request, error) {
	if err := s.validate(r, want); err != nil {
		return want, err
	}
	signed, err := pki.ParseRequest(certificateRequest)
	if err != nil {
		return want, &httpError{status: http.StatusBadRequest, text: "verify the certificate request for the kubelet: " + err.Error()}
	}
	want.Key, want.Token = registry.KeyHash(signed.RawSubjectPublicKeyInfo), r.identity.token.ID
	switch want.Name {
	case r.identity.node:
		want.Proof = registry.OwnCertificate
	case r.identity.token.Node:
		want.Proof = registry.NodeToken
	default:
		_, err := r.client.CoreV1().Nodes().Get(ctx, want.Name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return want, fmt.Errorf("read node %s: %w", want.Name, err)
		}
		want.NodeExists = err == nil
	}
	return want, s.checkOriginal(ctx, want)
}

// validate rejects names and addresses that no machine may have, and names that the client may not
// use.
func (s *Server) validate(r request, want registry.Request) error {
	invalid := func(format string, values ...any) error {
		return &httpError{status: http.StatusBadRequest, text: fmt.Sprintf(format, values...)}
	}
	if errs := validation.IsDNS1123Subdomain(want.Name); len(errs) > 0 {
		return invalid("invalid node name %q: %s", want.Name, strings.Join(errs, ", "))
	}
	if len(want.Addresses) == 0 || len(want.Addresses) > 2 {
		return invalid("a node needs one address, or one IPv4 and one IPv6 address, not %d: set --node-ip", len(want.Addresses))
	}
	if name := r.identity.token.Node; name != "" && name != want.Name {
		return &httpError{status: http.StatusForbidden, text: fmt.Sprintf("the token is only valid for node %s, but this machine is %s: set --node-name or use another token", name, want.Name)}
	}
	if r.identity.node != "" && r.identity.node != want.Name {
		return &httpError{status: http.StatusForbidden, text: fmt.Sprintf("node %s may not request certificates for %s", r.identity.node, want.Name)}
	}
	if len(want.External) > maxExternal {
		return invalid("a node can have %d external addresses, not %d", maxExternal, len(want.External))
	}
	for _, ip := range slices.Concat(want.Addresses, want.External) {
		if !ip.IsGlobalUnicast() {
			return invalid("other machines cannot reach address %s: set another one with --node-ip", ip)
		}
		for _, p := range slices.Concat(s.cfg.Network.ServiceCIDRs, s.cfg.Network.ClusterCIDRs) {
			if p.Contains(ip) {
				return invalid("address %s is in the cluster's range %s: set another one with --node-ip", ip, p)
			}
		}
		for _, services := range s.cfg.Network.LoadBalancerAddresses {
			if services.Contains(ip.Unmap()) {
				return invalid("address %s is in network.loadBalancerAddresses: set another one with --node-ip or --node-external-ip, or remove it from that setting", ip)
			}
		}
	}
	return nil
}
