package settings

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// document contains the settings of the cluster, by path.
	document = "settings"
	// retryInterval is the time between attempts to write them.
	retryInterval = 500 * time.Millisecond
)

// Complete returns the whole configuration of a machine that joins: its own as it was loaded, and
// the cluster's settings. It returns an error if they contradict each other.
func Complete(loaded config.Config, cluster map[string][]string, origins config.Origins) (config.Config, error) {
	cfg, err := loaded.WithClusterSettings(cluster, origins)
	if err != nil {
		return cfg, err
	}
	host, err := pki.DetectHost(loaded.Paths())
	if err != nil {
		return cfg, err
	}
	completed, incomplete := cfg.Complete(host)
	if err := completed.Validate(origins.WithComputed(cfg, completed)); err != nil {
		return cfg, err
	}
	if host.Node == "" && incomplete == nil {
		return completed, checkRanges(completed)
	}
	return completed, incomplete
}

// checkRanges returns an error if the machine would lose a network or a server by joining the cluster.
func checkRanges(cfg config.Config) error {
	for _, o := range cfg.Overlaps(config.Reachable(), atomicfile.Exists(cfg.Paths().Flannel)) {
		if o.Hides() {
			return fmt.Errorf("cannot join the cluster: its %w; remove that from this machine, or give it other addresses", o)
		}
	}
	return nil
}

// Sync writes the settings of the server that created the cluster to the cluster state, and stores
// them on the disk of other servers, until ctx ends. Own are the settings in this server's
// configuration. On an external datastore each server has its own settings, and Sync does nothing.
func Sync(ctx context.Context, cfg config.Config, documents *state.Store, own *latest.Value[map[string][]string]) error {
	known, _, err := membership.Read(cfg.Paths())
	switch {
	case err != nil:
		return err
	case known.Joined():
		return state.Watch(ctx, documents, document, func(ctx context.Context, cluster map[string][]string) error {
			if err := store(cfg, cluster); err != nil {
				return err
			}
			current, _, _ := own.Peek()
			return confirm(ctx, documents, cluster, current)
		})
	case cfg.Datastore.Endpoint != "":
		<-ctx.Done()
		return nil
	}
	for {
		var changed <-chan struct{}
		_ = poll.Retry(ctx, "failed to write the cluster's settings", poll.Backoff{Min: retryInterval}, func(ctx context.Context) error {
			current, _, next := own.Peek()
			changed = next
			return state.Put(ctx, documents, document, current)
		}) // fails only when ctx ends
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// confirm tells the other servers that a person has set a value on this one. In the settings of an earlier
// format, they would take it for the default of that time.
func confirm(ctx context.Context, documents *state.Store, cluster, own map[string][]string) error {
	if !config.ConfirmClusterSettings(maps.Clone(cluster), own) {
		return nil
	}
	return state.Update(ctx, documents, document, func(current *map[string][]string) error {
		config.ConfirmClusterSettings(*current, own)
		return nil
	})
}

// store writes changed settings of the cluster to this machine's disk, where its configuration
// reads them.
func store(cfg config.Config, cluster map[string][]string) error {
	return membership.Update(cfg.Paths(), func(c *membership.Cluster) error {
		if !c.Joined() || len(cluster) == 0 {
			return nil
		}
		next, _, err := merge(c.Settings, cluster, cfg)
		if err == nil {
			c.Settings = next
		}
		return err
	})
}

// merge returns the settings with those of the cluster, and the configuration that results. It ignores changes
// of settings that can never change. It returns an error if this server could not start with the
// result.
func merge(settings, cluster map[string][]string, cfg config.Config) (map[string][]string, config.Config, error) {
	next := maps.Clone(settings)
	for _, f := range config.Fields() {
		if f.Scope == "cluster" && f.Change != config.Never {
			f.CopyClusterSetting(next, cluster)
		}
	}
	completed, err := Complete(cfg, next, nil)
	if err != nil {
		return nil, cfg, fmt.Errorf("apply the cluster's settings: %w", err)
	}
	return next, completed, nil
}

// unset returns the configuration without its values for the changed settings.
func unset(cfg config.Config, changes map[string][]string) config.Config {
	return cfg.Merge(config.Default(), slices.Collect(maps.Keys(changes)))
}

// changePlain changes settings that are not secret.
func changePlain(ctx context.Context, cfg config.Config, documents *state.Store, changes map[string][]string) error {
	known, _, err := membership.Read(cfg.Paths())
	switch {
	case err != nil:
		return err
	case !known.Joined():
		return errors.New("this server's configuration file sets the cluster's settings: change them there")
	}
	_, completed, err := merge(known.Settings, config.ChangeClusterSettings(known.Settings, changes), unset(cfg, changes))
	if err != nil {
		return err
	}
	values := completed.ClusterSettings()
	return state.Update(ctx, documents, document, func(current *map[string][]string) error {
		if len(*current) == 0 {
			*current = maps.Clone(known.Settings)
		}
		for _, f := range config.Fields() {
			if _, changed := changes[f.Path]; changed {
				f.CopyClusterSetting(*current, values)
			}
		}
		return nil
	})
}
