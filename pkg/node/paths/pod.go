package paths

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"sync"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/node/network"
	"github.com/kelp-project/kelp/pkg/node/network/podlink"
)

const (
	sandbox      = "0"
	podInterface = podlink.Prefix + sandbox
	// podPort is where the pod accepts the connections of other nodes. It closes them at once.
	podPort = 9
)

// pod is a network namespace that is connected like that of a pod. It ends with the process.
type pod struct {
	node      *network.Node
	namespace netns.NsHandle
	listener  net.Listener
	accepting sync.WaitGroup
}

// podAddress returns the last address of a pod CIDR, which no real pod gets.
func podAddress(cidr netip.Prefix) netip.Addr {
	bytes := cidr.Addr().AsSlice()
	for bit := cidr.Bits(); bit < 8*len(bytes); bit++ {
		bytes[bit/8] |= 0x80 >> (bit % 8)
	}
	a, _ := netip.AddrFromSlice(bytes)
	return a
}

func newPod(node *network.Node) (*pod, error) {
	p := &pod{node: node, namespace: netns.None()}
	if err := p.open(); err != nil {
		p.close()
		return nil, fmt.Errorf("create network namespace for probes: %w", err)
	}
	p.accepting.Go(func() {
		for c, err := p.listener.Accept(); err == nil; c, err = p.listener.Accept() {
			_ = c.Close()
		}
	})
	return p, nil
}

func (p *pod) open() error {
	err := onThread(func() (err error) {
		if p.namespace, err = netns.New(); err != nil {
			return err
		}
		// Go finds out once for the process whether IPv6 works, by its loopback address.
		if err := netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}); err != nil {
			return err
		}
		p.listener, err = net.Listen("tcp", fmt.Sprint(":", podPort))
		return err
	})
	if err := errors.Join(err, podlink.Remove(sandbox)); err != nil { // the kernel removes that of the last process late
		return err
	}
	link := podlink.Link{Sandbox: sandbox, Interface: "eth0", MTU: p.node.MTU}
	for _, cidr := range p.node.PodCIDRs {
		link.Addresses = append(link.Addresses, podlink.Address{Pod: podAddress(cidr), Gateway: cidr.Addr().Next()})
	}
	return podlink.Create(fmt.Sprintf("/proc/self/fd/%d", int(p.namespace)), link)
}

// intact reports whether the pod still has its interface and routes.
func (p *pod) intact() bool {
	link, err := netlink.LinkByName(podInterface)
	if err != nil {
		return false
	}
	routes, _ := netlink.RouteList(link, netlink.FAMILY_ALL)
	return len(slices.DeleteFunc(routes, func(r netlink.Route) bool { return r.Src == nil })) >= len(p.node.PodCIDRs)
}

func (p *pod) close() {
	if p == nil {
		return
	}
	if p.listener != nil {
		_ = p.listener.Close()
	}
	p.accepting.Wait()
	_ = podlink.Remove(sandbox) // it also ends with the namespace
	_ = p.namespace.Close()
}

// inside runs a function whose sockets belong to the pod.
func (p *pod) inside(f func() error) error {
	return onThread(func() error {
		if err := netns.Set(p.namespace); err != nil {
			return err
		}
		return f()
	})
}

// onThread runs a function that changes the network namespace of its thread. That is never the main
// thread, whose namespace counts as that of the process. The thread survives, because its children
// would end with it.
func onThread(f func() error) (err error) {
	var wg sync.WaitGroup
	wg.Go(func() {
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() {
			defer runtime.UnlockOSThread()
			err = onThread(f)
			return
		}
		var host netns.NsHandle
		if host, err = netns.Get(); err != nil {
			runtime.UnlockOSThread()
			return
		}
		defer host.Close()
		err = f()
		if netns.Set(host) == nil {
			runtime.UnlockOSThread()
		}
	})
	wg.Wait()
	return err
}
