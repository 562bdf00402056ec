package rotation

import (
	"bytes"
	"testing"

	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Other documents, such as the keys for Secrets, may be sealed with a key of the missed generation.
func TestStoppedServerGetsTheSealingKeyBeforeItStarts(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	running := newServer(t, "running", nil)
	stopped := newServer(t, "stopped", &running)
	follow(t, running, connect)
	rotate(t, running, connect)
	want := hasGeneration(t, running, 1)
	f := &Follower{Paths: stopped.Paths(), Server: stopped.Node.Name, Documents: documents(stopped, connect), Adopt: pki.New(stopped).Adopt}
	if err := f.CatchUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	if have, err := pki.ReadSharedKeys(stopped.Paths()); err != nil || !bytes.Equal(have.Sealing, want.Sealing) {
		t.Errorf("generation %d lacks the new sealing key: %v", have.Generation, err)
	}
}
