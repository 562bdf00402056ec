package settings

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func server(t *testing.T, name, address string) config.Config {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	cfg.Kubeconfig.Path = filepath.Join(cfg.DataDir, "kubeconfig.yaml")
	cfg, err := cfg.Complete(config.Host{Name: name, IPv4: netip.MustParseAddr(address)})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// cluster returns the server that created a cluster and one that joined it.
func cluster(t *testing.T) (first, second config.Config) {
	t.Helper()
	first, second = server(t, "first", "192.0.2.1"), server(t, "second", "192.0.2.2")
	if err := membership.Update(second.Paths(), func(c *membership.Cluster) error {
		c.Settings, c.Servers = first.ClusterSettings(), []membership.Server{{Name: "first", API: "192.0.2.1:6443"}}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return first, second
}

func documentsOf(cfg config.Config, connect func() *clientv3.Client) *state.Store {
	return state.New(state.Options{
		Connect: func() (*clientv3.Client, error) { return connect(), nil }, Paths: cfg.Paths(), Server: cfg.Node.Name,
	})
}

func stored(t *testing.T, cfg config.Config) membership.Cluster {
	t.Helper()
	c, _, err := membership.Read(cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestServersApplySettingsOfFirstServer(t *testing.T) {
	t.Parallel()
	first, second := cluster(t)
	connect := kinetest.Start(t)
	ctx, cancel := context.WithCancel(t.Context())
	own := latest.Of(first.ClusterSettings())
	done := make(chan error, 2)
	go func() { done <- Sync(ctx, first, documentsOf(first, connect), own) }()
	go func() { done <- Sync(ctx, second, documentsOf(second, connect), latest.Of(second.ClusterSettings())) }()
	changed := first
	changed.Snapshots.Retain = 7
	changed.Components.Disable = []string{"coredns"}
	changed.Network.ClusterDomain = "other.test" // can never change
	own.Set(changed.ClusterSettings())
	if err := poll.Until(ctx, time.Minute, func(context.Context) error {
		known := stored(t, second)
		if got := fmt.Sprint(known.Settings["snapshots.retain"], known.Settings["components.disable"]); got != "[7] [coredns]" {
			return errors.New(got)
		}
		if known.Settings["network.clusterDomain"][0] != "cluster.local" || known.Servers[0].API != "192.0.2.1:6443" {
			t.Errorf("stored %+v", known)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	loaded, err := config.Default().WithClusterSettings(stored(t, second).Settings, nil)
	if err != nil || loaded.Snapshots.Retain != 7 {
		t.Errorf("the configuration has snapshots.retain %d, %v", loaded.Snapshots.Retain, err)
	}
	cancel()
	for range 2 {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

func TestSettingsAreWrittenAfterAnError(t *testing.T) {
	t.Parallel()
	first, connect, tries := server(t, "first", "192.0.2.1"), kinetest.Start(t), 0
	documents := state.New(state.Options{Paths: first.Paths(), Server: first.Node.Name, Connect: func() (*clientv3.Client, error) {
		if tries++; tries == 1 {
			return nil, errors.New("the datastore is starting")
		}
		return connect(), nil
	}})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- Sync(ctx, first, documents, latest.Of(first.ClusterSettings())) }()
	reader := documentsOf(first, connect)
	if err := poll.Until(ctx, time.Minute, func(ctx context.Context) error {
		got, err := state.Get[map[string][]string](ctx, reader, document)
		if err == nil && len(got) == 0 {
			err = errors.New("no settings")
		}
		return err
	}); err != nil {
		t.Error(err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestInvalidSettingsAreRejected(t *testing.T) {
	t.Parallel()
	_, second := cluster(t)
	before := stored(t, second)
	for setting, c := range map[string]struct{ value, want string }{
		"snapshots.retain":   {"many", "snapshots.retain"},
		"snapshots.schedule": {"every morning", `apply the cluster's settings: snapshots.schedule: "every morning" is not a cron expression`},
	} {
		if err := store(second, map[string][]string{setting: {c.value}}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", setting, err, c.want)
		}
	}
	if diff := cmp.Diff(before, stored(t, second), cmpopts.EquateComparable(netip.Addr{})); diff != "" {
		t.Errorf("rejected settings are on disk:\n%s", diff)
	}
	if err := store(second, map[string][]string{"snapshots.retain": {"9"}}); err != nil || stored(t, second).Settings["snapshots.retain"][0] != "9" {
		t.Errorf("a valid setting: %v", err)
	}
}

func TestOtherServersChangeSettingsWhenFirstServerIsLost(t *testing.T) {
	t.Parallel()
	first, second := cluster(t)
	documents := documentsOf(second, kinetest.Start(t))
	if err := state.Put(t.Context(), documents, document, first.ClusterSettings()); err != nil {
		t.Fatal(err)
	}
	change := map[string][]string{"components.disable": {"coredns", "servicelb"}}
	if err := Change(t.Context(), first, documents, change); err == nil {
		t.Error("the first server changed settings without its configuration file")
	}
	if err := Change(t.Context(), second, documents, map[string][]string{"snapshots.schedule": {"every morning"}}); err == nil {
		t.Error("an invalid setting was accepted")
	}
	if err := Change(t.Context(), second, documents, change); err != nil {
		t.Fatal(err)
	}
	want := first.ClusterSettings()
	want["components.disable"] = []string{"coredns", "servicelb"}
	got, err := state.Get[map[string][]string](t.Context(), documents, document)
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); err != nil || diff != "" {
		t.Errorf("%v, the settings differ:\n%s", err, diff)
	}
}
