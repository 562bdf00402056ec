package tunnel

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/internal/netevents"
	"github.com/kelp-project/kelp/pkg/internal/pipe"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// updateInterval is the interval between two updates of the redirected kubelets.
	updateInterval = 5 * time.Second
	removeTimeout  = time.Second
	// tableName is the nftables table with the redirects.
	tableName = "kelp_tunnel"
)

// KubeletRedirects redirects connections from this server's pods to kubelets, if those have a
// tunnel. The kubelets authenticate the pods themselves.
type KubeletRedirects struct {
	Hub *Hub
	// Addresses returns the addresses of a node's kubelet.
	Addresses func(node string) []netip.AddrPort
	// NodeOf returns the node that has an address, "" if there is none.
	NodeOf func(netip.Addr) string
	// Gateways returns the addresses of this node on the bridge of its pods, one per IP family.
	// There are none before the node has pod CIDRs.
	Gateways func() []netip.Addr
	// Interfaces is the nft pattern for the names of the pods' interfaces on this node.
	Interfaces string
}

// Run maintains the redirects until ctx ends, and then removes them.
func (k *KubeletRedirects) Run(ctx context.Context) error {
	nft, err := knftables.New(knftables.InetFamily, tableName)
	if err != nil {
		return fmt.Errorf("start nft: %w", err)
	}
	var serving sync.WaitGroup
	defer serving.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ports := map[netip.Addr]uint16{} // of the listeners, by gateway
	last := ""
	loop := poll.Loop{Every: updateInterval, Warning: "failed to redirect connections to kubelets"}
	_ = loop.Run(ctx, func(ctx context.Context) error { // no error is permanent
		tx := nft.NewTransaction()
		if kubelets := k.tunneled(); len(kubelets) > 0 {
			if (netevents.Table{Family: unix.NFPROTO_INET, Name: tableName}).Missing() {
				last = "" // another program has removed it
			}
			for _, gateway := range k.Gateways() {
				if ports[gateway] != 0 {
					continue
				}
				l, err := listen(ctx, gateway)
				if err != nil {
					log.G(ctx).WithError(err).WithField("address", gateway).Debug("failed to listen for connections to kubelets")
					continue
				}
				ports[gateway] = netip.MustParseAddrPort(l.Addr().String()).Port()
				serving.Go(func() { k.serve(ctx, l) })
			}
			redirect(tx, k.Interfaces, kubelets, ports)
		} else {
			removeTable(tx)
		}
		if tx.String() == last {
			return nil
		}
		err := nft.Run(ctx, tx)
		if err == nil {
			last = tx.String()
		}
		return err
	})
	return removeRedirects(context.WithoutCancel(ctx), nft)
}

func removeRedirects(ctx context.Context, nft knftables.Interface) error {
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	tx := nft.NewTransaction()
	removeTable(tx)
	if err := nft.Run(ctx, tx); err != nil {
		return fmt.Errorf("remove redirects to kubelets: %w", err)
	}
	return nil
}

// tunneled returns the addresses of kubelets that have a tunnel, sorted.
func (k *KubeletRedirects) tunneled() []netip.AddrPort {
	var found []netip.AddrPort
	for _, node := range k.Hub.Nodes() {
		found = append(found, k.Addresses(node)...)
	}
	slices.SortFunc(found, netip.AddrPort.Compare)
	return slices.Compact(found)
}

func removeTable(tx *knftables.Transaction) {
	table := &knftables.Table{}
	tx.Add(table) // Delete fails without a table
	tx.Delete(table)
}

// redirect adds commands to a transaction that replace the table.
func redirect(tx *knftables.Transaction, interfaces string, kubelets []netip.AddrPort, ports map[netip.Addr]uint16) {
	removeTable(tx)
	tx.Add(&knftables.Table{Comment: knftables.PtrTo("kelp: redirects connections from pods to kubelets with a tunnel")})
	tx.Add(&knftables.Chain{
		Name: "prerouting", Type: knftables.PtrTo(knftables.NATType), Hook: knftables.PtrTo(knftables.PreroutingHook),
		Priority: knftables.PtrTo(knftables.DNATPriority + "-1"),
	})
	for _, gateway := range slices.SortedFunc(maps.Keys(ports), netip.Addr.Compare) {
		set, family, typ := "kubelets-4", "ip", "ipv4_addr"
		if gateway.Is6() {
			set, family, typ = "kubelets-6", "ip6", "ipv6_addr"
		}
		tx.Add(&knftables.Set{Name: set, Type: typ + " . inet_service"})
		for _, a := range kubelets {
			if a.Addr().Is6() == gateway.Is6() {
				tx.Add(&knftables.Element{Set: set, Key: []string{a.Addr().String(), strconv.Itoa(int(a.Port()))}})
			}
		}
		tx.Add(&knftables.Rule{Chain: "prerouting", Rule: knftables.Concat("iifname", strconv.Quote(interfaces), family, "daddr . tcp dport @"+set, "redirect to", ":"+strconv.Itoa(int(ports[gateway])))})
	}
}

// listen listens on an address that the machine may get only later, with its first pod.
func listen(ctx context.Context, address netip.Addr) (net.Listener, error) {
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var failed error
		if err := c.Control(func(fd uintptr) { failed = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1) }); err != nil {
			return err
		}
		return failed
	}}
	l, err := config.Listen(ctx, "tcp", netip.AddrPortFrom(address, 0).String())
	if err != nil {
		return nil, fmt.Errorf("listen for connections to kubelets: %w", err)
	}
	return l, nil
}

func (k *KubeletRedirects) serve(ctx context.Context, l net.Listener) {
	var all sync.WaitGroup
	defer all.Wait()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for {
		conn, err := l.Accept()
		if err != nil {
			return // the listener is closed
		}
		all.Go(func() { k.forward(ctx, conn) })
	}
}

// errNotRedirected reports a connection to the listener itself, which no client should open.
var errNotRedirected = errors.New("the destination is not a kubelet with a tunnel")

func (k *KubeletRedirects) forward(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	through, err := k.dial(ctx, conn)
	if err != nil {
		log.G(ctx).WithError(err).WithField("address", conn.RemoteAddr()).Debug("failed to forward a connection to a kubelet")
		return
	}
	defer through.Close()
	pipe.Copy(conn, through)
}

func (k *KubeletRedirects) dial(ctx context.Context, conn net.Conn) (io.ReadWriteCloser, error) {
	target, err := originalDestination(conn)
	if err != nil {
		return nil, err
	}
	node := k.NodeOf(target.Addr())
	if !slices.Contains(k.Addresses(node), target) {
		return nil, errNotRedirected
	}
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	return k.Hub.Dial(ctx, node, target.String())
}
