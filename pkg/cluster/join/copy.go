package join

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
)

// probeTimeout is how long a machine may take to respond at its registered address.
const probeTimeout = 2 * time.Second

// checkOriginal rejects a request for the record of a machine that still responds at an address that
// the request lacks. A copy of a machine's disk has its key.
func (s *Server) checkOriginal(ctx context.Context, want registry.Request) error {
	m, _ := s.machines.ByName(want.Name)
	lost := slices.IndexFunc(m.Addresses, func(a netip.Addr) bool { return !slices.Contains(want.Addresses, a) })
	entitled := want.Proof != registry.AnyNodeToken || slices.Contains(m.Keys, want.Key) // the registry rejects the others
	if lost < 0 || !entitled || m.State == registry.Evicted {
		return nil
	}
	probe, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if s.opts.Responds(probe, m, m.Addresses[lost]) {
		s.recordCopy(ctx, m.Name, want.Addresses)
	} else if !m.Copy.Recent(s.now()) || !slices.Equal(m.Copy.Addresses, want.Addresses) {
		return nil
	}
	m.Copy.Addresses = want.Addresses
	return &httpError{status: http.StatusForbidden, code: codeCopy, text: m.DescribeCopy()}
}

func (s *Server) recordCopy(ctx context.Context, name string, addresses []netip.Addr) {
	if err := registry.RecordCopy(ctx, s.opts.Documents, name, addresses, s.now()); err != nil {
		log.G(ctx).WithError(err).WithField("node", name).Warn("failed to record a second machine with the name of a node")
	}
}

// IsCopy reports whether a server has rejected this machine because another one has its name.
func IsCopy(err error) bool {
	var rejected *RejectedError
	return errors.As(err, &rejected) && rejected.code == codeCopy
}

// CopyHint says what to do on a machine that is a copy of another one.
func CopyHint(paths config.Paths) string {
	return fmt.Sprintf("to add this machine as a new one, run kelp-killall.sh on it, move %s away, and start kelp with a name of its own and a token; "+
		"to replace the other machine, shut that one down, and this one starts within %d minutes", paths.Membership(), int(registry.CopyTimeout.Minutes())+1)
}
