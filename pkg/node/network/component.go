package network

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/containerd/log"
	"github.com/flannel-io/flannel/pkg/backend"
	"github.com/flannel-io/flannel/pkg/subnet"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
)

// Network is the pod network of this node.
type Network struct {
	cfg   config.Config
	in    Inputs
	ready readiness.Result
	node  atomic.Pointer[Node]
}

// New returns a Network that is not running.
func New(cfg config.Config, in Inputs) *Network { return &Network{cfg: cfg, in: in} }

// Run sets up the network and restores what other programs remove, until ctx ends. Interfaces and
// rules stay.
func (n *Network) Run(ctx context.Context) error {
	if n.cfg.Network.Backend == config.BackendNone {
		n.ready.Set(nil)
		<-ctx.Done()
		return nil
	}
	defer n.ready.Reset()
	for {
		err := n.run(ctx)
		if ctx.Err() != nil {
			return nil // errors while stopping are from closed connections
		}
		if !errors.Is(err, errLinkBroken) {
			return err
		}
		log.G(ctx).WithError(err).Warn("restarting flannel")
	}
}

func (n *Network) run(ctx context.Context) error {
	text, err := NetConf(n.cfg, n.in)
	if err != nil {
		return err
	}
	conf, err := subnet.ParseConfig(string(text))
	if err != nil {
		return fmt.Errorf("read flannel configuration: %w", err)
	}
	ext, err := externalInterface(n.cfg, conf)
	if err != nil {
		return err
	}
	noteUplink(ext.IfaceName)
	applySettings(ctx, procSys, settings(procSys, n.cfg, ext.IfaceName))
	if n.in.NFTables { // without nft there are no network policies to protect
		if err := dropForged(ctx); err != nil {
			return err
		}
	}
	cidrs, err := podCIDRs(ctx, n.in.Kubeconfig, n.cfg.Node.Name)
	if err != nil {
		return err
	}
	if err := n.recordAddresses(ctx, cidrs); err != nil {
		return err
	}
	node := Node{PodCIDRs: cidrs, MTU: ext.Iface.MTU - overhead(n.cfg), Uplink: ext.IfaceName, UplinkMTU: ext.Iface.MTU}
	if err := n.writeConflist(node); err != nil {
		return err
	}
	log.G(ctx).WithField("path", n.cfg.Paths().CNIConf).Debug("wrote CNI configuration")
	return n.forwardPackets(ctx, conf, ext, node)
}

// forwardPackets sets the packet rules and runs flannel until ctx ends.
func (n *Network) forwardPackets(ctx context.Context, conf *subnet.Config, ext *backend.ExternalInterface, node Node) error {
	rules := newPacketRules(n.in, conf, node)
	if err := rules.ensure(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { rules.restore(ctx) })
	reserved := addressHistory(n.cfg).Reserved
	wg.Go(func() { renumberPods(ctx, node, reserved, n.cfg.Paths().ContainerdSocket) })
	wg.Go(func() { restorePods(ctx, node, reserved) })
	wg.Go(func() { keepReservations(ctx, reserved, n.cfg.Paths().ContainerdSocket) })
	if n.in.NFTables {
		wg.Go(func() { restoreHostPorts(ctx, n.cfg.Paths().CNIBin, reserved) })
	}
	wanted := func() []setting { return settings(procSys, n.cfg, ext.IfaceName) }
	wg.Go(func() { repeatSettings(ctx, procSys, wanted) })
	wg.Go(func() { restoreSettings(ctx, procSys, wanted) })
	return n.runFlannel(ctx, conf, ext, func(mtu int) error {
		defer n.ready.Set(nil)
		node.MTU = min(node.MTU, mtu)
		n.node.Store(new(node))
		return n.writeConflist(node)
	})
}

// Node returns the pod network of this node, or nil until it has been ready.
func (n *Network) Node() *Node { return n.node.Load() }

// Ready returns nil while the CNI configuration, the packet rules and flannel's backend are in
// place.
func (n *Network) Ready(context.Context) error {
	return n.ready.Err("flannel has not registered the node yet")
}

// writeConflist writes the CNI configuration. containerd watches the directory: it loads a file
// while it is being written, and ignores a new one. So the file is written in the parent directory,
// moved into the directory and renamed there, which containerd notices.
func (n *Network) writeConflist(node Node) error {
	text, err := Conflist(n.cfg, n.in, node)
	if err != nil {
		return err
	}
	dir := n.cfg.Paths().CNIConf
	target := filepath.Join(dir, conflistName)
	if old, err := os.ReadFile(target); err == nil && bytes.Equal(old, text) && modeOf(target) == conflistMode {
		return nil
	}
	if err := atomicfile.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("create CNI directory: %w", err)
	}
	above, within := filepath.Join(filepath.Dir(dir), conflistName), filepath.Join(dir, ".draft")
	if err := atomicfile.Write(above, text, conflistMode); err != nil {
		return err
	}
	if err := errors.Join(os.Rename(above, within), os.Rename(within, target)); err != nil {
		return fmt.Errorf("move CNI configuration: %w", err)
	}
	return atomicfile.SyncDir(dir)
}

// conflistMode is the mode of the CNI configuration. Only root reads it.
const conflistMode os.FileMode = 0o600

// modeOf returns the permissions of a file, or 0 if it does not exist.
func modeOf(path string) os.FileMode {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Mode().Perm()
}
