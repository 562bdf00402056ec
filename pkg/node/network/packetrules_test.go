package network

import (
	"context"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flannel-io/flannel/pkg/subnet"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/nettest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func withStop(t *testing.T) (context.Context, context.CancelFunc) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	return ctx, cancel
}

func eventually(t *testing.T, try func() error) {
	t.Helper()
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error { return try() }); err != nil {
		t.Fatal(err)
	}
}

func ruleset(t *testing.T) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "nft", "list", "ruleset").CombinedOutput()
	if err != nil {
		t.Fatalf("list rules: %v: %s", err, out)
	}
	return string(out)
}

func TestRules(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "nft") {
		return
	}
	text, err := NetConf(dualStack(), Inputs{NFTables: true})
	if err != nil {
		t.Fatal(err)
	}
	conf, err := subnet.ParseConfig(string(text))
	if err != nil {
		t.Fatal(err)
	}
	rules := newPacketRules(Inputs{NFTables: true}, conf, Node{PodCIDRs: prefixes("10.42.3.0/24", "2001:db8:42:3::/64")})
	if err := rules.ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	first := ruleset(t)
	for _, want := range []string{
		"ip saddr 10.42.3.0/24 ip daddr 10.42.0.0/16 return",
		"ip saddr 10.42.0.0/16 ip daddr != 224.0.0.0/4 masquerade",
		"ip6 saddr 2001:db8:42::/56 ip6 daddr != ff00::/8 masquerade",
		"ip daddr 10.42.0.0/16 accept",
	} {
		if !strings.Contains(first, want) {
			t.Errorf("no rule %q in\n%s", want, first)
		}
	}
	if err := rules.ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	if again := ruleset(t); again != first {
		t.Errorf("setting the rules again changed them from\n%s\nto\n%s", first, again)
	}
	if out, err := exec.CommandContext(t.Context(), "nft", "flush", "ruleset").CombinedOutput(); err != nil {
		t.Fatalf("flush rules: %v: %s", err, out)
	}
	if err := rules.ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	if again := ruleset(t); again != first {
		t.Errorf("after a flush of all rules they are\n%s\nand not\n%s", again, first)
	}
}

// Docker configures iptables in this way.
func TestPodsPassFirewallThatDropsForwardedPackets(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "iptables", "nft") {
		return
	}
	run := func(program string, args ...string) string {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v: %s", program, args, err, out)
		}
		return string(out)
	}
	text, err := NetConf(config.Default(), Inputs{NFTables: true})
	if err != nil {
		t.Fatal(err)
	}
	conf, err := subnet.ParseConfig(string(text))
	if err != nil {
		t.Fatal(err)
	}
	rules := newPacketRules(Inputs{NFTables: true}, conf, Node{PodCIDRs: prefixes("10.42.3.0/24")})
	if err := rules.ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	if now := run("iptables", "-S"); strings.Contains(now, "FLANNEL") {
		t.Errorf("unnecessary rules in iptables:\n%s", now)
	}
	run("iptables", "-P", "FORWARD", "DROP")
	if err := rules.ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	now := run("iptables", "-S")
	for _, want := range []string{"-A FORWARD", "-j FLANNEL-FWD", "-A FLANNEL-FWD -s 10.42.0.0/16", "-A FLANNEL-FWD -d 10.42.0.0/16"} {
		if !strings.Contains(now, want) {
			t.Errorf("no %q in\n%s", want, now)
		}
	}
}

func TestFlushedRulesAreRestored(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "nft") {
		return
	}
	text, err := NetConf(config.Default(), Inputs{NFTables: true})
	if err != nil {
		t.Fatal(err)
	}
	conf, err := subnet.ParseConfig(string(text))
	if err != nil {
		t.Fatal(err)
	}
	rules := newPacketRules(Inputs{NFTables: true}, conf, Node{PodCIDRs: prefixes("10.42.3.0/24")})
	if err := rules.ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := withStop(t)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { rules.restore(ctx) })
	for _, remove := range []string{"nft flush ruleset", "nft delete table ip flannel-ipv4"} {
		runIn(t, remove)
		awaitOutput(t, "nft list ruleset", "ip saddr 10.42.0.0/16 ip daddr != 224.0.0.0/4 masquerade", "ip daddr 10.42.0.0/16 accept")
	}
}

func TestForwardingIsRestored(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "nft") {
		return
	}
	wanted := func() []setting { return settings(procSys, dualStack(), "lo") }
	applySettings(t.Context(), procSys, wanted())
	ctx, cancel := withStop(t)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { restoreSettings(ctx, procSys, wanted) })
	for _, path := range []string{"/proc/sys/net/ipv4/ip_forward", "/proc/sys/net/ipv6/conf/all/forwarding"} {
		runIn(t, "echo 0 >"+path)
		awaitOutput(t, "cat "+path, "1")
	}
}
