package preflight

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/plugins/snapshots/overlay/overlayutils"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/network"
)

// tryNode asks the kernel for the mount and the rules that a node will use. That takes too long for
// each start.
func tryNode(cfg config.Config) []Finding {
	if cfg.Components.DisableAgent {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var found []Finding
	if usesOverlay(cfg) {
		found = tryOverlay(cfg)
	}
	found = append(found, tryPodSysctls()...)
	if cfg.Network.Backend != config.BackendNone {
		if err := network.CheckRules(ctx); err != nil {
			found = append(found, rejectedRule("the pod network", "nft_fib_inet", err))
		}
	}
	if cfg.KubeProxyEnabled() {
		found = append(found, tryServiceRules(ctx, serviceRules)...)
	}
	return found
}

// tryOverlay mounts an overlay on the file system of containerd's data, as containerd does.
func tryOverlay(cfg config.Config) []Finding {
	const check = "data directory"
	dir := cfg.Paths().ContainerdRoot
	d, err := observeDisk(dir)
	if d.ReadOnly {
		return diskFault(cfg, health.DiskReadOnly, dir+" is on a read-only file system")
	}
	if err == nil {
		if before, err := os.Stat(d.Path); err == nil { // a check leaves no trace
			defer func() { _ = os.Chtimes(d.Path, time.Time{}, before.ModTime()) }()
		}
		err = overlayutils.Supported(d.Path)
	}
	if err != nil {
		text := fmt.Sprintf("cannot use overlayfs in %s: %v", dir, err)
		if code := health.DiskFault(text); code != "" {
			return diskFault(cfg, code, text)
		}
		return []Finding{overlayFailure(cfg, text, "ext4, xfs or btrfs")}
	}
	return []Finding{good(check, "an overlay mount works in "+d.Path)}
}

// diskFault blames the disk, and not its type of file system. It returns nothing if the check of the
// data directory reports the same.
func diskFault(cfg config.Config, code health.Code, text string) []Finding {
	d, _ := observeDisk(cfg.DataDir) // that check reports an error
	if d.ReadOnly {
		return nil
	}
	return []Finding{failure("data directory", text, code.Remedy()).WithCode(code)}
}

// moduleRule is a rule that needs a kernel module.
type moduleRule struct{ module, rule string }

// serviceRules have the expressions of kube-proxy that a kernel can lack.
var serviceRules = []moduleRule{
	{"nft_ct", "ct state invalid drop"},
	{"nft_nat", "dnat to 192.0.2.1"},
	{"nft_masq", "masquerade fully-random"},
	{"nft_numgen", "numgen random mod 2 vmap { 0 : accept, 1 : drop }"},
	{"nft_reject_ipv4", "reject"},
	{"nft_fib_ipv4", "fib daddr type local accept"},
}

// tryServiceRules returns warnings, because kube-proxy can use iptables instead.
func tryServiceRules(ctx context.Context, rules []moduleRule) []Finding {
	nft, err := knftables.New(knftables.IPv4Family, "kelp-preflight")
	if err != nil {
		return nil // see checkPacketFilters
	}
	try := func(rules ...moduleRule) error {
		const chain = "trial"
		tx := nft.NewTransaction()
		tx.Add(&knftables.Table{})
		tx.Add(&knftables.Chain{Name: chain})
		for _, r := range rules {
			tx.Add(&knftables.Rule{Chain: chain, Rule: r.rule})
		}
		return nft.Check(ctx, tx)
	}
	if try(rules...) == nil {
		return nil
	}
	var found []Finding
	for _, r := range rules {
		if err := try(r); err != nil {
			f := rejectedRule("Services", r.module, err)
			f.Level = Warning
			f.Next = []string{fixOf(f) + ", or set --kube-proxy-arg=proxy-mode=iptables"}
			found = append(found, f)
		}
	}
	return found
}

func rejectedRule(user, module string, err error) Finding {
	reason, _, _ := strings.Cut(err.Error(), "\n") // nft repeats the rule
	return failure("packet filter", fmt.Sprintf("the kernel rejects the nftables rules of %s: %s", user, reason),
		fmt.Sprintf("load the module %s, or use a kernel with CONFIG_%s", module, strings.ToUpper(module))).WithCommand("modprobe " + module)
}
