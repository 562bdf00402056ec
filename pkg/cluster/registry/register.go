package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// Request asks to register a machine, or to change its record.
type Request struct {
	Name      string
	Role      Role
	Addresses []netip.Addr
	External  []netip.Addr // see Machine
	API       string       // see Machine
	APINames  []string     // see Machine
	Key       string       // KeyHash of a key that the machine has proved to own
	Token     string       // see Machine; empty without a token
	Proof     Proof
	// NodeExists reports whether there is a Node with this name.
	NodeExists bool
}

// Proof is what a machine presents for its right to a name.
type Proof int

const (
	// AnyNodeToken is a token for any machine. It is valid for free names.
	AnyNodeToken Proof = iota
	// NodeToken is a token for this name. The machine replaces the one that had the name.
	NodeToken
	// OwnCertificate is a certificate for the name. Servers that register themselves have one, too.
	OwnCertificate
)

// RejectedError reports why a machine cannot join or register. The machine logs the reason.
type RejectedError struct {
	Reason string
	// Temporary reports whether the same request may succeed later.
	Temporary bool
}

// Error returns the reason.
func (e *RejectedError) Error() string { return e.Reason }

const (
	// firstNodeTimeout is how long a name is reserved for a machine whose Node does not exist yet.
	// It is several times as long as a first start.
	firstNodeTimeout = 10 * time.Minute
	// deletedNodeTimeout is how long a name is reserved for the machine whose Node was deleted. A
	// machine that runs registers again in less time, even if kelp restarts.
	deletedNodeTimeout = 30 * time.Second
)

// MayRegister returns the RejectedError that Register would return now, if any.
func MayRegister(ctx context.Context, s *state.Store, want Request, now time.Time) error {
	machines, err := List(ctx, s)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(machines, func(m Machine) bool { return m.Name == want.Name }); i >= 0 {
		if err := checkName(want, machines[i], now); err != nil {
			return err
		}
	}
	return checkAddresses(want, machines, now)
}

// Register writes the record of a machine, if it may have its name and addresses. Otherwise it
// returns a RejectedError.
func Register(ctx context.Context, s *state.Store, want Request, now time.Time) error {
	others, err := List(ctx, s)
	if err != nil {
		return err
	}
	if err := checkAddresses(want, others, now); err != nil {
		return errors.Join(err, releaseOldAddresses(ctx, s, want))
	}
	var before Machine
	if err := state.Update(ctx, s, document(want.Name), func(m *Machine) error {
		before = *m
		if err := checkName(want, *m, now); err != nil {
			return err
		}
		m.register(want, now)
		return nil
	}); err != nil {
		return err
	}
	// Another machine may have registered one of the addresses since the first check. At least one
	// of two machines that do so at the same time finds the other one here.
	if others, err = List(ctx, s); err == nil {
		err = checkAddresses(want, others, now)
	}
	var rejected *RejectedError
	if errors.As(err, &rejected) {
		rejected.Temporary = true
		return errors.Join(err, undo(ctx, s, before, want))
	}
	if err != nil {
		return err
	}
	return releaseAddresses(ctx, s, want, others)
}

// fromServer reports whether a running server registers itself. It already has the cluster's keys,
// so its addresses are not checked.
func (r Request) fromServer() bool { return r.Role == Server && r.Proof == OwnCertificate }

// releaseAddresses removes the addresses of a machine from the records of others, which have left
// or got new ones from DHCP. If they still run, they register again.
func releaseAddresses(ctx context.Context, s *state.Store, want Request, others []Machine) error {
	wanted := func(a netip.Addr) bool { return slices.Contains(want.Addresses, a) }
	for _, m := range others {
		if m.Name == want.Name || !slices.ContainsFunc(m.Addresses, wanted) {
			continue
		}
		if err := Update(ctx, s, m.Name, func(m *Machine) error {
			m.Addresses = slices.DeleteFunc(m.Addresses, wanted)
			return nil
		}); err != nil && !errors.Is(err, ErrUnknown) {
			return err
		}
	}
	return nil
}

// releaseOldAddresses removes the addresses that a machine no longer has from its record, although it
// cannot have the new ones yet. Otherwise two agents that have swapped their addresses, for example
// because a DHCP server has lost its leases, would wait for each other.
func releaseOldAddresses(ctx context.Context, s *state.Store, want Request) error {
	if want.Proof != OwnCertificate {
		return nil
	}
	return ignoreUnknown(Update(ctx, s, want.Name, func(m *Machine) error {
		m.Addresses = slices.DeleteFunc(m.Addresses, func(a netip.Addr) bool { return !slices.Contains(want.Addresses, a) })
		return nil
	}))
}

// undo restores the record from before a registration.
func undo(ctx context.Context, s *state.Store, before Machine, want Request) error {
	if before.Name == "" {
		return Remove(ctx, s, want.Name)
	}
	return Update(ctx, s, before.Name, func(m *Machine) error {
		if slices.Contains(m.Keys, want.Key) {
			*m = before
		}
		return nil
	})
}

// register updates the record for a request. If another machine had the name, only the names of its
// API server are kept.
func (m *Machine) register(want Request, now time.Time) {
	same := slices.Contains(m.Keys, want.Key) || want.Proof == OwnCertificate && m.State != Evicted
	if !same {
		*m = Machine{APINames: m.APINames}
	}
	if want.Role == Agent {
		m.API, m.APINames = "", nil
	}
	if !same || m.State == Evicted || m.Joined.IsZero() {
		m.Joined = now.UTC().Truncate(time.Second)
	}
	if !slices.Contains(m.Keys, want.Key) {
		m.Keys = append([]string{want.Key}, m.Keys[:min(len(m.Keys), 1)]...)
	}
	if slices.Equal(m.Copy.Addresses, want.Addresses) { // it has replaced the original
		m.Copy = Copy{}
	}
	m.Name, m.Role, m.Addresses, m.External, m.Token = want.Name, want.Role, want.Addresses, want.External, cmp.Or(want.Token, m.Token)
	m.API = cmp.Or(want.API, m.API)
	if same && len(want.APINames) > 0 {
		m.APINames = nil
	}
	for _, name := range want.APINames {
		if !slices.Contains(m.APINames, name) {
			m.APINames = append(m.APINames, name)
		}
	}
	m.setState(Joined, now)
}

// checkName returns a RejectedError if a machine may not have a name that has a record.
func checkName(want Request, have Machine, now time.Time) error {
	switch {
	case have.State == Evicted && want.Proof == OwnCertificate && slices.Contains(have.Keys, want.Key):
		return &RejectedError{Reason: fmt.Sprintf("node %s was evicted from the cluster: set a valid token to join again", want.Name)}
	case have.Name == "" || have.State == Evicted || slices.Contains(have.Keys, want.Key) || want.Proof != AnyNodeToken:
		return nil
	case want.NodeExists || have.API != "" && have.State == Joined: // a server may have no Node
		return &RejectedError{Reason: fmt.Sprintf("node name %q is already registered by another machine: set another name with --node-name or, if that machine is lost, run kelp node evict %[1]s on a server; to take over its volumes, join with a token from kelp token create --for=%[1]s", want.Name)}
	}
	reserved := firstNodeTimeout
	if have.State == Leaving {
		reserved = deletedNodeTimeout
	}
	if left := reserved - now.Sub(have.Since); left > 0 {
		return &RejectedError{Temporary: true, Reason: fmt.Sprintf("node name %q is reserved for another machine for %s: wait, or use a token from kelp token create --for=%s", want.Name, left.Round(time.Second), want.Name)}
	}
	return nil
}

// checkAddresses returns a RejectedError if another machine has the name or an address. Agents
// cannot have those of an API server, even of one that has left. A server that has left can join as
// an agent only with its key, or with a token for its name.
func checkAddresses(want Request, others []Machine, now time.Time) error {
	if want.fromServer() {
		return nil
	}
	for _, m := range others {
		if m.Name == want.Name && m.State != Joined && want.Proof == NodeToken {
			continue
		}
		if want.becomesAgent(m) {
			if err := m.checkLeft(); err != nil {
				return err
			}
			continue
		}
		for _, address := range want.External {
			if m.Name != want.Name && (m.HasAddress(address) && m.State == Joined || want.Role == Agent && slices.Contains(m.APINames, address.String())) {
				return &RejectedError{Reason: fmt.Sprintf("external address %s is an address of %s: set another one with --node-external-ip", address, m.Name)}
			}
		}
		for _, address := range want.Addresses {
			if m.Name != want.Name && m.HasAddress(address) && (m.State == Joined || m.State == Leaving && now.Sub(m.Since) < deletedNodeTimeout) {
				return &RejectedError{Reason: fmt.Sprintf("address %s is already registered by node %s: set another one with --node-ip", address, m.Name), Temporary: m.State == Leaving}
			}
			if want.Role == Agent && slices.Contains(m.APINames, address.String()) {
				return &RejectedError{Reason: fmt.Sprintf("%s is an address of the API server on %s: set another one with --node-ip, or remove it from api.tlsSANs there", address, m.Name)}
			}
		}
		if want.Role == Agent && slices.ContainsFunc(m.APINames, func(n string) bool { return strings.EqualFold(n, want.Name) }) {
			return &RejectedError{Reason: fmt.Sprintf("node name %q is a name of the API server on %s: set another one with --node-name", want.Name, m.Name)}
		}
	}
	return nil
}
