package preflight

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
	semver "k8s.io/apimachinery/pkg/util/version"
	"k8s.io/kubernetes/pkg/util/kernel"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/config"
)

// Kernel describes the features of the kernel.
type Kernel struct {
	Overlay   bool             // overlayfs is available
	Namespace error            // of creating a network namespace
	Links     map[string]error // of creating a network interface, by type
}

// observeKernel tries the features that containers and the network backend need.
func observeKernel(backend config.NetworkBackend) Kernel {
	k := Kernel{Overlay: hasOverlay()}
	links := []netlink.Link{
		&netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: "try-veth"}, PeerName: "try-peer"},
	}
	switch backend {
	case config.BackendVXLAN:
		links = append(links, &netlink.Vxlan{LinkAttrs: netlink.LinkAttrs{Name: "try-vxlan"}, VxlanId: 1, Port: 8472})
	case config.BackendWireGuard:
		links = append(links, &netlink.Wireguard{LinkAttrs: netlink.LinkAttrs{Name: "try-wireguard"}})
	}
	k.Namespace = inTemporaryNamespace(func() {
		k.Links = map[string]error{}
		for _, l := range links {
			k.Links[l.Type()] = netlink.LinkAdd(l)
		}
	})
	return k
}

// inTemporaryNamespace runs try in a new network namespace, on a thread that then exits. It never
// uses the main thread, which cannot exit: /proc/net would show the new namespace from then on.
func inTemporaryNamespace(try func()) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread exits with this goroutine
		if unix.Gettid() == unix.Getpid() {
			// While this goroutine holds the main thread, another one runs on another thread.
			done <- inTemporaryNamespace(try)
			runtime.UnlockOSThread()
			return
		}
		err := unix.Unshare(unix.CLONE_NEWNET)
		if err == nil {
			try()
		}
		done <- err
	}()
	return <-done
}

// hasOverlay reports whether overlayfs is available. It loads the module if necessary.
func hasOverlay() bool {
	const list = "/proc/filesystems"
	return hasFilesystem(list, "overlay") || loadModule("overlay") && hasFilesystem(list, "overlay")
}

func hasFilesystem(list, name string) bool {
	file, err := os.Open(list)
	if err != nil {
		return false
	}
	defer file.Close()
	for lines := bufio.NewScanner(file); lines.Scan(); {
		if f := strings.Fields(lines.Text()); len(f) > 0 && f[len(f)-1] == name {
			return true
		}
	}
	return false
}

// loadModule loads a kernel module and reports whether that succeeded.
func loadModule(module string) bool {
	return exec.Command("modprobe", "-q", module).Run() == nil // BusyBox has no long options
}

func checkKernel(cfg config.Config, k Kernel) []Finding {
	const check = "kernel"
	var found []Finding
	switch {
	case !usesOverlay(cfg):
	case k.Overlay:
		found = append(found, good(check, "overlayfs is available"))
	case wasReady(cfg):
		found = append(found, failure(check, "overlayfs is not available", "load the module overlay; the snapshotter of this node can no longer be changed"))
	default:
		found = append(found, failure(check, "overlayfs is not available", "load the module overlay, or use --snapshotter=native, which needs more disk space").WithCommand(useNativeSnapshotter))
	}
	if k.Namespace != nil {
		return append(found, failure(check, fmt.Sprintf("cannot create network namespaces: %v", k.Namespace), "run kelp with all capabilities, not in an unprivileged container"))
	}
	for _, kind := range []string{"veth", "vxlan", "wireguard"} {
		err, tried := k.Links[kind]
		switch {
		case !tried:
		case err == nil:
			found = append(found, good(check, kind+" interfaces are available"))
		case kind == "vxlan" || kind == "wireguard":
			found = append(found, failure(check, fmt.Sprintf("cannot create %s interfaces, which the network between nodes needs: %v", kind, err), "load the module "+kind+", or choose another --network").WithCommand("modprobe "+kind))
		default:
			found = append(found, failure(check, fmt.Sprintf("cannot create %s interfaces, which pods need: %v", kind, err), "load the module "+kind).WithCommand("modprobe "+kind))
		}
	}
	return found
}

// PacketFilters describes which packet filters are available.
type PacketFilters struct {
	NFT      error // of running nft
	IPTables bool
	Linux    *semver.Version // nil if it is unknown
}

// nftablesKernel is the first version that kube-proxy supports in nftables mode.
var nftablesKernel = semver.MustParseGeneric(kernel.NFTablesKubeProxyKernelVersion)

func observePacketFilters() PacketFilters {
	_, nft := knftables.New(knftables.IPv4Family, "kelp-preflight")
	_, iptables := exec.LookPath("iptables")
	linux, _ := kernel.GetVersion()
	return PacketFilters{NFT: nft, IPTables: iptables == nil, Linux: linux}
}

func checkPacketFilters(p PacketFilters) []Finding {
	const check = "packet filter"
	switch old := p.Linux != nil && p.Linux.LessThan(nftablesKernel); {
	case old && !p.IPTables:
		return []Finding{failure(check, fmt.Sprintf("kube-proxy needs iptables, because Linux %s is older than %s", p.Linux, nftablesKernel), "install iptables").WithCommand(installCommand("iptables"))}
	case old && p.NFT == nil:
		return []Finding{good(check, fmt.Sprintf("kube-proxy will use iptables, because Linux %s is older than %s", p.Linux, nftablesKernel))}
	case p.NFT == nil:
		return []Finding{good(check, "kube-proxy will use nftables")}
	case p.IPTables:
		why := p.NFT.Error()
		if errors.Is(p.NFT, exec.ErrNotFound) {
			why = "nft is not installed"
		}
		return []Finding{warning(check, "kube-proxy will use iptables, because nftables does not work: "+why, "install nftables: it is faster, and pods with network policies do not start without it")}
	}
	return []Finding{failure(check, fmt.Sprintf("neither nft nor iptables works: %v", p.NFT), "install nftables").WithCommand(installCommand("nftables"))}
}
