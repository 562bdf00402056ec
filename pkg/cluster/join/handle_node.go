package join

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/version"
)

// getCluster returns the cluster's settings, servers and CAs.
func (s *Server) getCluster(_ context.Context, r request) (any, error) {
	known, _, err := membership.Read(s.cfg.Paths())
	if err != nil {
		return nil, err
	}
	for i := range known.Servers {
		known.Servers[i].Etcd = false // agents do not use it
	}
	own := membership.Server{Name: s.cfg.Node.Name, API: registry.APIAddress(s.cfg)}
	if len(s.cfg.Node.IPs) > 0 {
		own.Address = s.cfg.Node.IPs[0]
	}
	cas := map[string]string{}
	for _, name := range pki.NodeCAs {
		text, err := os.ReadFile(pki.CAFiles(s.cfg.Paths(), name).Cert)
		if err != nil {
			return nil, fmt.Errorf("read CA %s: %w", name, err)
		}
		cas[name] = string(text)
	}
	settings, _, _ := s.settings.Peek()
	return Cluster{Version: version.Version, Settings: settings, Servers: append(known.Servers, own), CAs: cas, Registered: r.identity.addresses, RegisteredExternal: r.identity.external, RegisteredProviderID: &r.identity.providerID}, nil
}

// signNode registers an agent and signs its certificates.
func (s *Server) signNode(ctx context.Context, r request) (any, error) {
	var want NodeRequest
	if err := json.NewDecoder(r.Body).Decode(&want); err != nil {
		return nil, &httpError{status: http.StatusBadRequest, text: "decode request: " + err.Error()}
	}
	machine, err := s.registration(ctx, r, registry.Request{Name: want.Name, Role: registry.Agent, Addresses: want.IPs, External: want.ExternalIPs}, want.Requests[pki.Kubelet])
	if err != nil {
		return nil, err
	}
	machine.Token = cmp.Or(machine.Token, forgottenToken(r.identity, want))
	if err := s.makeRoom(ctx, r, machine, want.ProviderID); err != nil {
		return nil, err
	}
	if err := registry.Register(ctx, s.opts.Documents, machine, s.now()); err != nil {
		return nil, rejectedToHTTP(err)
	}
	problem, err := s.setProviderID(ctx, want.Name, want.ProviderID)
	if err != nil {
		return nil, err
	}
	signed, err := s.opts.PKI.Sign(s.certificates(want), want.Requests)
	if err != nil {
		return nil, &httpError{status: http.StatusBadRequest, text: err.Error()}
	}
	if err := s.useToken(ctx, r); err != nil {
		return nil, err
	}
	if s.opts.Signed != nil {
		s.opts.Signed(ctx, want.Name)
	}
	return NodeResponse{Certificates: signed, ProviderIDProblem: problem}, nil
}

// useToken records the use of a one-time token. It is the last step that can reject a request.
func (s *Server) useToken(ctx context.Context, r request) error {
	if !r.identity.token.Once {
		return nil
	}
	err := s.tokens.Use(ctx, r.identity.token.ID, s.now())
	if isInvalid(err) {
		return &httpError{status: http.StatusUnauthorized, text: invalidToken(err)}
	}
	return err
}

// certificates returns the table of another machine's certificates. They have no loopback
// addresses, because every machine has those.
func (s *Server) certificates(want NodeRequest) []pki.Entry {
	cfg := s.cfg
	cfg.Node.Name, cfg.Node.IPs, cfg.Node.ExternalIPs = want.Name, want.IPs, nil
	table := pki.NodeTable(cfg)
	for i := range table {
		if table[i].Usage == pki.Serving {
			table[i].DNS, table[i].IPs = []string{want.Name}, append([]netip.Addr(nil), want.IPs...)
		}
	}
	return table
}

// rejectedToHTTP returns the HTTP error for a registry.RejectedError, and other errors unchanged.
func rejectedToHTTP(err error) error {
	var rejected *registry.RejectedError
	switch {
	case errors.As(err, &rejected) && rejected.Temporary:
		return &httpError{status: http.StatusServiceUnavailable, text: rejected.Reason}
	case errors.As(err, &rejected):
		return &httpError{status: http.StatusForbidden, text: rejected.Reason}
	}
	return err
}
