package podlink

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// node has a history, and writes the files of host-local.
type node struct {
	t *testing.T
	History
	cidrs []netip.Prefix
	now   time.Time
}

func newNode(t *testing.T, cidrs ...string) *node {
	n := &node{t: t, now: time.Unix(1e9, 0)}
	n.History = History{File: filepath.Join(t.TempDir(), "addresses.json"), Reserved: filepath.Join(t.TempDir(), "kelp")}
	for _, c := range cidrs {
		n.cidrs = append(n.cidrs, netip.MustParsePrefix(c))
	}
	return n
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) reserve(addresses []netip.Addr) error {
	n.must(os.MkdirAll(n.Reserved, 0o700))
	for i, a := range addresses {
		f, err := os.OpenFile(filepath.Join(n.Reserved, a.String()), os.O_CREATE|os.O_EXCL, 0o600)
		n.must(err)
		n.must(f.Close())
		n.must(os.WriteFile(filepath.Join(n.Reserved, fmt.Sprint("last_reserved_ip.", i)), []byte(a.String()), 0o600))
	}
	return nil
}

func (n *node) tryAdd() (pod []netip.Addr, err error) {
	err = n.assign(n.cidrs, n.now, func(addresses []netip.Addr) error {
		pod = addresses
		return n.reserve(addresses)
	})
	return pod, err
}

// add starts pods and returns all their addresses.
func (n *node) add(count int) (all []netip.Addr) {
	n.t.Helper()
	for range count {
		pod, err := n.tryAdd()
		n.must(err)
		all = append(all, pod...)
	}
	return all
}

func (n *node) remove(addresses []netip.Addr) {
	for _, a := range addresses {
		n.must(os.Remove(filepath.Join(n.Reserved, a.String())))
	}
}

func (n *node) reboot() { n.must(os.RemoveAll(n.Reserved)) }

func checkDisjoint(t *testing.T, old, assigned []netip.Addr) {
	t.Helper()
	for _, a := range assigned {
		if slices.Contains(old, a) {
			t.Errorf("%s was assigned again", a)
		}
	}
}

func addresses(texts ...string) (list []netip.Addr) {
	for _, text := range texts {
		list = append(list, netip.MustParseAddr(text))
	}
	return list
}

// The ranges have 13 addresses for pods.
const small4, small6 = "10.42.3.0/28", "2001:db8:42:3::/124"

func TestOldPodKeepsItsAddressWhenThePositionReturns(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*node, []netip.Addr){
		"deletion": (*node).remove,
		"reboot":   func(n *node, _ []netip.Addr) { n.reboot() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t, small4, small6)
			old := n.add(3)
			for range 10 { // jobs
				n.remove(n.add(1))
			}
			n.must(n.Record(n.cidrs, nil, n.now))
			n.now = n.now.Add(time.Hour)
			end(n, old)
			checkDisjoint(t, old, n.add(10))
		})
	}
}

func TestFullRangeWaitsForOtherNodes(t *testing.T) {
	t.Parallel()
	for name, clockChange := range map[string]time.Duration{"same clock": 0, "clock set back": -1000 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t, "2001:db8:42:3::/64", small4)
			n.add(13)
			n.reboot()
			for _, step := range []time.Duration{0, clockChange, holdAfterBoot - time.Second} {
				n.now = n.now.Add(step)
				if pod, err := n.tryAdd(); err == nil || !strings.Contains(err.Error(), "13 free ones") {
					t.Fatalf("a pod got %v, %v", pod, err)
				}
			}
			n.now = n.now.Add(time.Second)
			n.add(13)
			if pod, err := n.tryAdd(); err == nil {
				t.Errorf("a 14th pod got %v", pod)
			}
		})
	}
}

func TestAddressIsRecordedBeforeItIsReserved(t *testing.T) {
	t.Parallel()
	n := newNode(t, small4)
	var lost []netip.Addr
	var onDisk []byte
	cut := errors.New("power cut")
	err := n.assign(n.cidrs, n.now, func(addresses []netip.Addr) error {
		lost = addresses
		onDisk, _ = os.ReadFile(n.File)
		return cut
	})
	if !errors.Is(err, cut) || !strings.Contains(string(onDisk), `"used":["`+lost[0].String()) {
		t.Fatalf("the history had %s for %v: %v", onDisk, lost, err)
	}
	checkDisjoint(t, lost, n.add(12))
}

func TestPodsOfAnEarlierReleaseAreRecorded(t *testing.T) {
	t.Parallel()
	n := newNode(t, small4)
	running := addresses("10.42.3.2", "10.42.3.9", "10.42.3.7")
	for _, a := range running {
		n.must(n.reserve([]netip.Addr{a}))
	}
	n.must(n.Record(n.cidrs, nil, n.now))
	n.reboot()
	assigned := n.add(10)
	checkDisjoint(t, running, assigned)
	if assigned[0].String() != "10.42.3.8" {
		t.Errorf("the first address is %s, want the one after the position of host-local", assigned[0])
	}
}

func TestPublishedAddressesAreAssignedLast(t *testing.T) {
	t.Parallel()
	for _, history := range []string{"", "{damaged", "[null]", `[{"cidr": "10.42.9.0/28"}]`} {
		n := newNode(t, small4)
		n.must(os.WriteFile(n.File, []byte(history), 0o600))
		published := addresses("10.42.3.2", "10.42.3.14", "10.42.3.5", "10.42.3.1", "10.42.3.15", "192.0.2.1", "2001:db8::1")
		knewBefore := n.Knows(n.cidrs)
		n.must(n.Record(n.cidrs, published, n.now))
		if knewBefore || !n.Knows(n.cidrs) {
			t.Errorf("with the history %q, the range was known too early or not at all", history)
		}
		checkDisjoint(t, published, n.add(10))
		n.now = n.now.Add(holdAfterBoot)
		if got := n.add(3); !slices.Equal(got, published[:3]) {
			t.Errorf("the last addresses are %v", got)
		}
	}
}

func TestNoAddressReturnsEarlyInRandomEvents(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	n := newNode(t, small4, small6)
	var pods [][]netip.Addr
	heldUntil := map[netip.Addr]time.Time{}
	hold := func(addresses []netip.Addr, d time.Duration) {
		for _, a := range addresses {
			heldUntil[a] = n.now.Add(d)
		}
	}
	started := 0
	for range 300 {
		n.now = n.now.Add(time.Duration(random.IntN(10)) * time.Second)
		switch event := random.IntN(30); {
		case event == 0:
			n.reboot()
			hold(slices.Concat(pods...), holdAfterBoot)
			pods = nil
		case event < 10 && len(pods) > 0:
			i := random.IntN(len(pods))
			n.remove(pods[i])
			hold(pods[i], holdAfterDelete)
			pods = slices.Delete(pods, i, i+1)
		default:
			pod, err := n.tryAdd()
			if err != nil {
				continue
			}
			for i, a := range pod {
				if n.now.Before(heldUntil[a]) || !n.cidrs[i].Contains(a) {
					t.Fatalf("%s was assigned at %s, but is held until %s", a, n.now, heldUntil[a])
				}
			}
			pods = append(pods, pod)
			started++
		}
	}
	if started < 50 {
		t.Errorf("only %d pods have started", started)
	}
}
