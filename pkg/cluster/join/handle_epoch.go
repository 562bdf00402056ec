package join

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

// getEpoch returns the generation of this server's data to nodes of the cluster. It needs neither the
// datastore, which may have no quorum, nor a record of the calling node, as the registry may be
// from an old snapshot. The caller may have been off until its certificate expired.
func (s *Server) getEpoch(w http.ResponseWriter, r *http.Request) {
	name, key := s.verifyNode(r, true)
	m, known := s.machines.ByName(name)
	if name == "" || known && m.State == registry.Evicted {
		writeError(w, &httpError{status: http.StatusUnauthorized, text: "only nodes of the cluster can read the epoch"})
		return
	}
	g, err := s.opts.Generation()
	if err != nil {
		log.G(r.Context()).WithError(err).Error("failed to read epoch for another server")
		writeError(w, errInternal)
		return
	}
	if name == s.cfg.Node.Name && m.AcceptsKey(key) {
		s.recordOwnCopy(r)
	}
	write(w, http.StatusOK, Report{Generation: g.Advertised(), Server: s.cfg.Node.Name, Registered: m.API})
}

// recordOwnCopy records a machine that starts with this server's certificate.
func (s *Server) recordOwnCopy(r *http.Request) {
	address, err := netip.ParseAddr(r.URL.Query().Get(startingAt))
	if err != nil {
		return // this server itself
	}
	ctx, cancel := context.WithTimeout(r.Context(), probeTimeout/2)
	defer cancel()
	s.recordCopy(ctx, s.cfg.Node.Name, []netip.Addr{address})
}

// supersede accepts the notice of another server that its data is newer than this server's.
func (s *Server) supersede(w http.ResponseWriter, r *http.Request) {
	if !s.IsServer(r) {
		writeError(w, &httpError{status: http.StatusForbidden, text: "only servers may send this request"})
		return
	}
	var newer fencing.Known
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody)).Decode(&newer); err != nil {
		writeError(w, &httpError{status: http.StatusBadRequest, text: "decode request: " + err.Error()})
		return
	}
	if err := s.opts.Superseded(r.Context(), newer); err != nil {
		log.G(r.Context()).WithError(err).Error("failed to store notice of newer data")
		writeError(w, errInternal)
		return
	}
	write(w, http.StatusOK, struct{}{})
}
