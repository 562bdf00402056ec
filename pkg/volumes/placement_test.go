package volumes

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

func TestLostVolumesAvoidEphemeralNodes(t *testing.T) {
	w := newWorld(t)
	w.provision("data", "server", "")
	all, err := w.volumes(t.Context())
	must(t, err)
	expectPlace := func(named, want string) {
		t.Helper()
		if got, err := w.place(t.Context(), named, "lost", all); err != nil || got != want {
			t.Errorf("the volume goes to %q, want %s: %v", got, want, err)
		}
	}
	expectPlace("", "agent")
	must(t, registry.Update(t.Context(), w.documents, "agent", func(m *registry.Machine) error {
		m.Role, m.Token = registry.Agent, "ephemeral-abcdefghij"
		return nil
	}))
	expectPlace("", "server")
	expectPlace("agent", "agent")
	w.evict("server")
	expectPlace("", "agent") // there is no other
}
