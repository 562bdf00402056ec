package machines

import (
	"fmt"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

// The same rules apply after five minutes, and when a new machine has the address.
func TestWhichSilentMachinesAreRemoved(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prepare            func(*testing.T, *fleet)
		removed, displaced bool // displaced: removed only for a new machine
		message, rejection string
	}{
		"gone":             {prepare: func(*testing.T, *fleet) {}, removed: true},
		"volume of a zone": {prepare: func(t *testing.T, f *fleet) { f.add(t, volumeAt(corev1.LabelTopologyZone, "a")) }, removed: true},
		"other's volume":   {prepare: func(t *testing.T, f *fleet) { f.add(t, volumeAt(corev1.LabelHostname, "hub")) }, removed: true},
		"scaled to zero": {removed: true, prepare: func(t *testing.T, f *fleet) {
			taint := corev1.Taint{Key: "ToBeDeletedByClusterAutoscaler"}
			f.add(t, nodeWith("a", corev1.ConditionUnknown, taint), nodeWith("b", corev1.ConditionUnknown, taint))
		}},
		"local volume":  {prepare: func(t *testing.T, f *fleet) { f.add(t, volumeAt(corev1.LabelHostname, "spot")) }, message: "because of their volumes: spot", rejection: "it has volumes"},
		"volume of CSI": {prepare: func(t *testing.T, f *fleet) { f.add(t, volumeAt("topology.topolvm.io/node", "spot")) }, message: "volumes", rejection: "volumes"},
		"volume moves":  {prepare: func(_ *testing.T, f *fleet) { f.moving = []string{"spot"} }, message: "volumes", rejection: "volumes"},
		"outage":        {prepare: func(t *testing.T, f *fleet) { f.add(t, nodeWith("a", corev1.ConditionUnknown)) }, message: "most nodes are unreachable: spot", displaced: true},
		"responds":      {prepare: func(_ *testing.T, f *fleet) { f.responds.Store(true) }},
		"now a server":  {prepare: func(t *testing.T, f *fleet) { f.change(t, func(m *registry.Machine) { m.Role = registry.Server }) }},
		"other token":   {prepare: func(t *testing.T, f *fleet) { f.change(t, func(m *registry.Machine) { m.Token = "agent" }) }},
		"not ready, but reporting": {rejection: "wait a minute", prepare: func(t *testing.T, f *fleet) {
			_, err := f.api.CoreV1().Nodes().Update(t.Context(), nodeWith("spot", corev1.ConditionFalse), metav1.UpdateOptions{})
			must(t, err)
		}},
		"fresh lease": {rejection: "wait a minute", prepare: func(t *testing.T, f *fleet) {
			f.add(t, &coordinationv1.Lease{
				ObjectMeta: metav1.ObjectMeta{Namespace: corev1.NamespaceNodeLease, Name: "spot"},
				Spec:       coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: epoch.Add(silenceLimit - time.Second)}},
			})
		}},
	} {
		t.Run(name+"/five minutes", func(t *testing.T) {
			t.Parallel()
			f := newFleet(t)
			c.prepare(t, f)
			list, r := f.start(t), &remover{Ephemeral: f.Ephemeral, silence: silence{trusted: epoch}}
			for _, at := range []time.Duration{0, silenceLimit - time.Second, silenceLimit} {
				f.elapsed.Store(int64(at))
				must(t, r.check(t.Context(), list))
				if got := f.removed(t); got != (c.removed && at == silenceLimit) {
					t.Errorf("removed after %s: %t", at, got)
				}
			}
			if !strings.Contains(f.Message(), c.message) {
				t.Errorf("the message is %q, want %q", f.Message(), c.message)
			}
		})
		t.Run(name+"/new machine", func(t *testing.T) {
			t.Parallel()
			f := newFleet(t)
			c.prepare(t, f)
			f.start(t)
			f.elapsed.Store(int64(silenceLimit))
			want := request("spot", "second key") // clouds derive the name from the address
			want.NodeExists = true
			removed := c.removed || c.displaced
			err := f.Displace(t.Context(), want, "")
			if (err == nil) != (c.rejection == "") || !strings.Contains(fmt.Sprint(err), c.rejection) || f.removed(t) != removed {
				t.Errorf("got %v, removed: %t; want %q, %t", err, f.removed(t), c.rejection, removed)
			}
			if err := registry.Register(t.Context(), f.opts.Documents, want, f.now()); (err == nil) != removed {
				t.Errorf("register the new machine: %v", err)
			}
		})
	}
}

func TestOnlyANewMachineThatCanJoinDisplaces(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	other := request("other", "other key")
	other.Addresses = nil
	must(t, registry.Register(t.Context(), f.opts.Documents, other, epoch))
	must(t, registry.SetProviderID(t.Context(), f.opts.Documents, "other", "cloud://other", epoch))
	f.start(t)
	must(t, f.Displace(t.Context(), request("spot", "first key"), ""))           // the machine itself
	must(t, f.Displace(t.Context(), request("other", "new key"), ""))            // its name is taken
	must(t, f.Displace(t.Context(), request("new", "new key"), "cloud://other")) // its ID is taken
	if f.removed(t) {
		t.Fatal("the machine was removed")
	}
	must(t, f.Displace(t.Context(), request("new", "new key"), "cloud://new"))
	if !f.removed(t) {
		t.Error("the machine was not removed")
	}
}

func TestMachineThatChangesMeanwhileStays(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	list, r := f.start(t), &remover{Ephemeral: f.Ephemeral, silence: silence{trusted: epoch}}
	must(t, r.check(t.Context(), list))
	f.change(t, func(m *registry.Machine) { m.Role = registry.Server })
	f.elapsed.Store(int64(time.Hour))
	must(t, r.check(t.Context(), list))
	if f.removed(t) {
		t.Error("a server was removed")
	}
}

func TestSilenceIsMeasuredAgainAfterAnOutageOrContact(t *testing.T) {
	t.Parallel()
	up, down := corev1.ConditionTrue, corev1.ConditionUnknown
	s := silence{trusted: epoch}
	for _, step := range []struct {
		minute      int
		spot, other corev1.ConditionStatus
		due         bool
	}{
		{0, down, down, false}, {60, down, down, false}, {61, down, up, false}, {64, down, up, false}, {65, down, up, true},
		{66, up, up, false}, {67, down, up, false}, {71, down, up, false}, {72, down, up, true},
	} {
		nodes := map[string]*corev1.Node{"hub": nodeWith("hub", up), "spot": nodeWith("spot", step.spot), "other": nodeWith("other", step.other)}
		if _, due := s.observe([]registry.Machine{{Name: "spot"}}, nodes, epoch.Add(time.Duration(step.minute)*time.Minute)); (len(due) > 0) != step.due {
			t.Errorf("minute %d: due: %v", step.minute, due)
		}
	}
}

// A cloud controller has deleted the Node, but the certificate is still valid.
func TestRunWaitsForEphemeralMachinesAndEvictsThoseWithoutNode(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	must(t, f.api.Tracker().Delete(corev1.SchemeGroupVersion.WithResource("nodes"), "", "spot"))
	f.change(t, func(m *registry.Machine) { m.Token, m.State = "agent", registry.Leaving })
	f.interval = time.Millisecond
	f.start(t)
	run(t, f.Run)
	f.change(t, func(m *registry.Machine) { m.Token = ephemeralToken })
	await(t, "the machine is watched", func() bool { return strings.HasSuffix(f.Message(), "without contact: spot") })
	f.elapsed.Store(int64(silenceLimit))
	await(t, "the machine is removed", func() bool { return f.removed(t) && f.Message() == "" })
}
