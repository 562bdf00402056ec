package floating

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// kind is the kind of a message that a machine sends about an address.
type kind int

const (
	probe        kind = iota // asks which machine has it
	announcement             // says that the sender has it
	offer                    // asks a candidate to take it from the sender
	vouch                    // says which other machine has it
)

// packet is a message of another machine.
type packet struct {
	kind   kind
	ip     netip.Addr
	sender string // MAC address
	holder string // MAC address, with a vouch
}

// claim returns what a packet other than a probe says.
func (p packet) claim() claim {
	if p.kind == vouch {
		return claim{from: p.holder, source: vouched}
	}
	return claim{from: p.sender, offer: p.kind == offer}
}

// socket speaks ARP or NDP on one interface.
type socket interface {
	send(kind, netip.Addr) error
	vouch(ip netip.Addr, holder net.HardwareAddr) error
	// ask asks a neighbor for a response, from an address of this machine.
	ask(neighbor, own netip.Addr) error
	// follow makes the socket receive the probes and vouches for an address.
	follow(netip.Addr) error
	// receive calls got for each packet, until the socket fails or is closed.
	receive(got func(packet)) error
	Close() error
}

// reopenDelay is the time between two attempts to open a socket. IPv6 needs a second after a link
// is up.
const reopenDelay = 500 * time.Millisecond

// socketKey identifies a socket. Another MAC address needs another one.
type socketKey struct {
	index int
	mac   string
	ipv6  bool
}

type openSocket struct {
	socket // nil after an error
	err    error
	opened time.Time
	broken atomic.Bool
	used   bool // since the last call of closeUnused

	// The keeper's lock protects these.
	ear     ear
	witness netip.Addr // the neighbor that it has asked last
}

// sockets has a socket for each interface and IP family with floating addresses.
type sockets struct {
	got     func(index int, from *openSocket, p packet) // called concurrently
	open    map[socketKey]*openSocket
	readers sync.WaitGroup
}

// get returns the socket for an address on an interface.
func (s *sockets) get(now time.Time, l link, ip netip.Addr) (*openSocket, error) {
	key := socketKey{l.Index, string(l.HardwareAddr), ip.Is6()}
	o := s.open[key]
	if o == nil || o.broken.Load() || o.err != nil && now.Sub(o.opened) >= reopenDelay {
		s.close(key)
		o = s.listen(now, l, key.ipv6)
		s.open[key] = o
	}
	o.used = true
	if o.err != nil {
		return nil, o.err
	}
	_ = o.follow(ip) // without it, the machine only does not vouch
	return o, nil
}

func (s *sockets) listen(now time.Time, l link, ipv6 bool) *openSocket {
	o := &openSocket{opened: now, ear: ear{heard: now}}
	listen := listenARP
	if ipv6 {
		listen = listenNDP
	}
	if o.socket, o.err = listen(&l.Interface); o.err == nil {
		s.readers.Go(func() {
			_ = o.receive(func(p packet) { s.got(l.Index, o, p) }) // the link went down, or close was called
			o.broken.Store(true)
		})
	}
	return o
}

func (s *sockets) close(key socketKey) {
	if o := s.open[key]; o != nil && o.err == nil {
		_ = o.Close() // it has no data to write
	}
	delete(s.open, key)
}

// closeUnused closes the sockets that get has not returned since the last call.
func (s *sockets) closeUnused() {
	for key, o := range s.open {
		if !o.used {
			s.close(key)
		}
		o.used = false
	}
}

// closeAll closes all sockets, and waits until got is no longer called.
func (s *sockets) closeAll() {
	for key := range s.open {
		s.close(key)
	}
	s.readers.Wait()
}

// sendAll sends the messages of an action.
func sendAll(s socket, ip netip.Addr, a action) error {
	var errs []error
	for k, wanted := range [...]bool{probe: a.probe, announcement: a.announce, offer: a.offer} {
		if wanted {
			errs = append(errs, s.send(kind(k), ip))
		}
	}
	if holder, err := net.ParseMAC(a.vouch); err == nil {
		errs = append(errs, s.vouch(ip, holder))
	}
	return errors.Join(errs...)
}
