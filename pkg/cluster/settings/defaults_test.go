package settings

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// withoutFirstServer returns the state that a first server of format 7 has left behind.
func withoutFirstServer(t *testing.T) (second config.Config, documents *state.Store) {
	t.Helper()
	first, second := cluster(t)
	documents = documentsOf(second, kinetest.Start(t))
	format7 := first.ClusterSettings()
	format7["snapshots.volumes"], format7["snapshots.keepDaily"] = []string{"false"}, []string{"0"}
	if err := state.Put(t.Context(), documents, document, format7); err != nil {
		t.Fatal(err)
	}
	return second, documents
}

// follow stores the cluster's settings on a server without own settings, and returns its configuration.
func follow(t *testing.T, server config.Config, documents *state.Store) config.Config {
	t.Helper()
	shared, err := state.Get[map[string][]string](t.Context(), documents, document)
	if err != nil {
		t.Fatal(err)
	}
	if err := store(server, shared); err != nil {
		t.Fatal(err)
	}
	cfg, err := server.WithClusterSettings(stored(t, server).Settings, nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestClusterWithoutFirstServerGetsNewDefaultsAndKeepsChoices(t *testing.T) {
	t.Parallel()
	second, documents := withoutFirstServer(t)
	running := follow(t, second, documents)
	if !running.Snapshots.Volumes || running.Snapshots.KeepDaily != 14 || running.Explicit() != (config.Explicit{}) {
		t.Errorf("after the upgrade: %+v, %+v", running.Snapshots, running.Explicit())
	}
	for _, c := range []struct {
		value             []string
		volumes, explicit bool
	}{{[]string{"false"}, false, true}, {nil, true, false}, {[]string{"true"}, true, true}, {nil, true, false}} {
		if err := Change(t.Context(), running, documents, map[string][]string{"snapshots.volumes": c.value}); err != nil {
			t.Fatal(err)
		}
		running = follow(t, second, documents)
		if running.Snapshots.Volumes != c.volumes || running.Snapshots.KeepDaily != 14 || running.Explicit() != (config.Explicit{Volumes: c.explicit}) {
			t.Errorf("after setting %v: %+v, %+v", c.value, running.Snapshots, running.Explicit())
		}
	}
}

func TestFormerDefaultInTheFileOfOneServerStaysForAll(t *testing.T) {
	t.Parallel()
	second, documents := withoutFirstServer(t)
	_, third := cluster(t)
	second.Snapshots.Volumes = false
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- Sync(ctx, second, documents, latest.Of(second.ClusterSettings())) }()
	if err := poll.Until(ctx, time.Minute, func(context.Context) error {
		if got := follow(t, third, documents).Snapshots; got.Volumes || got.KeepDaily != 14 {
			return fmt.Errorf("another server has %+v", got)
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
