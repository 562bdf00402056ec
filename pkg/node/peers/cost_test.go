package peers

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func cpuTime(b *testing.B) time.Duration {
	var usage unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// The peers and their pods have loopback addresses. So this process also pays for their answers, and
// gets as many probes as it sends. It needs root.
func BenchmarkProbesOf1000Nodes(b *testing.B) {
	places := map[string]place{}
	pods := map[string][]Pod{}
	for i := range 1000 {
		name := fmt.Sprint("node-", i)
		node := netip.AddrFrom4([4]byte{127, 1, byte(i / 250), byte(1 + i%250)})
		pod := netip.AddrFrom4([4]byte{127, 2, byte(i / 250), byte(1 + i%250)})
		places[name] = place{address: netip.AddrPortFrom(node, 1), pods: netip.PrefixFrom(pod, 32)}
		pods[name] = []Pod{{Address: netip.AddrPortFrom(pod, 1)}}
	}
	p := New(Options{Enabled: true, PodsAnswer: true})
	p.UsePods(func(node string) []Pod { return pods[node] })
	p.table.setPeers(places)
	s, err := openSockets(false)
	if err != nil {
		b.Fatal(err)
	}
	defer s.close()

	rounds := time.NewTicker(interval)
	defer rounds.Stop()
	before := cpuTime(b)
	for b.Loop() {
		p.runRound(b.Context(), s, false)
		<-rounds.C
	}
	b.ReportMetric(100*float64(cpuTime(b)-before)/float64(b.Elapsed()), "%core")
	if p.State("node-0") != Alive {
		b.Errorf("the first node is %v: use -benchtime=60s", p.State("node-0"))
	}
}
