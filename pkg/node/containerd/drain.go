package containerd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/plugins"
	"github.com/containerd/plugin"
	"github.com/containerd/plugin/registry"
	middleware "github.com/grpc-ecosystem/go-grpc-middleware/providers/prometheus"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// drainTimeout is how long to wait for the handlers of requests. Usually they return within
// milliseconds after their context was canceled.
const drainTimeout = time.Second

// containerd closes its servers without waiting for the handlers of requests, and then its
// database. A handler can panic without the database, which ends kelp while it stops (in
// containerd 2.4.2: NRI, with a container whose specification cannot be read). This plugin
// depends on what the servers use, so it is closed between the servers and the database.
// Remove it when containerd's server waits for its handlers.
func init() {
	registry.Register(&plugin.Registration{
		Type:     plugins.MetricsPlugin,
		ID:       "kelp-drain",
		Requires: []plugin.Type{plugins.GRPCPlugin, plugins.MetadataPlugin},
		InitFn: func(ic *plugin.InitContext) (any, error) {
			return drain{metrics: func() (prometheus.Collector, error) {
				p, err := ic.GetByID(plugins.MetricsPlugin, requestMetricsID)
				if err != nil {
					return nil, err
				}
				c, ok := p.(prometheus.Collector)
				if !ok {
					return nil, fmt.Errorf("plugin %s is a %T, not a collector", requestMetricsID, p)
				}
				return c, nil
			}}, nil
		},
	})
}

// requestMetricsID is the ID of the plugin that counts the requests of containerd's servers.
const requestMetricsID = "grpc-prometheus"

// That plugin would register its metrics globally, and panic because etcd registers metrics with
// the same names. Here only drain reads them.
func init() {
	replaceInit(plugins.MetricsPlugin, requestMetricsID, func(initFunc) initFunc {
		return func(*plugin.InitContext) (any, error) { return middleware.NewServerMetrics(), nil }
	})
}

// drain waits for the handlers of requests when it is closed.
type drain struct {
	metrics func() (prometheus.Collector, error)
}

// Close waits until all handlers have returned. It implements io.Closer.
func (d drain) Close() error {
	counts, err := d.metrics()
	if err != nil {
		return fmt.Errorf("find metrics of containerd's server: %w", err)
	}
	return poll.Until(context.Background(), drainTimeout, func(context.Context) error {
		calls, err := activeCalls(counts)
		if err == nil && len(calls) > 0 {
			err = fmt.Errorf("requests have not returned: %s", strings.Join(calls, ", "))
		}
		return err
	})
}

// activeCalls returns the names of the unary calls whose handlers have not returned. Streams
// do not write to the database.
func activeCalls(counts prometheus.Collector) ([]string, error) {
	r := prometheus.NewRegistry()
	if err := r.Register(counts); err != nil {
		return nil, fmt.Errorf("read the metrics of containerd's server: %w", err)
	}
	families, err := r.Gather()
	if err != nil {
		return nil, fmt.Errorf("read the metrics of containerd's server: %w", err)
	}
	signs := map[string]int{"grpc_server_started_total": 1, "grpc_server_handled_total": -1}
	calls := map[string]int{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			labels := map[string]string{}
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			if labels["grpc_type"] == "unary" {
				calls[labels["grpc_service"]+"/"+labels["grpc_method"]] += signs[f.GetName()] * int(m.GetCounter().GetValue())
			}
		}
	}
	maps.DeleteFunc(calls, func(_ string, n int) bool { return n == 0 })
	return slices.Sorted(maps.Keys(calls)), nil
}
