package observe

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

const (
	// collectTimeout limits Collect.
	collectTimeout = 10 * time.Second
	// APITimeout limits the requests for objects, so that there is time for the checks that need
	// them.
	APITimeout = 8 * time.Second
)

// Collect gathers evidence about this machine and the cluster. configErr is why the configuration
// is invalid, if it is. host runs the preflight checks.
func Collect(ctx context.Context, cfg config.Config, configErr string, host func() []issue.Issue) Evidence {
	ctx, cancel := context.WithTimeout(ctx, collectTimeout)
	defer cancel()
	e := Evidence{Now: time.Now(), Config: cfg, ConfigErr: configErr, Load: observeLoad()}
	e.Server = before(ctx, func() bool {
		keys, err := bundle.Installed(cfg.Paths())
		return err == nil && keys
	}, false)
	var running sync.WaitGroup
	running.Go(func() {
		e.Host = before(ctx, host, []issue.Issue{unfinishedChecks(e.Load)})
	})
	running.Go(func() { e.LacksISCSI = before(ctx, lacksISCSI, false) })
	running.Go(func() { e.Unit = observeUnit(ctx, e.Server, cfg.Paths()) })
	running.Go(func() {
		e.Servers = before(ctx, func() []Connection { return observeServers(ctx, cfg) }, nil)
	})
	running.Go(func() {
		limited, cancel := context.WithTimeout(ctx, APITimeout)
		defer cancel()
		if st, err := localapi.Ask(limited, cfg.Paths().StatusSocket); err != nil {
			e.StatusErr = err.Error()
		} else {
			e.Status = &st
			running.Go(func() {
				limited, cancel := context.WithTimeout(ctx, APITimeout)
				defer cancel()
				e.Paths = observePaths(limited, cfg)
			})
		}
		e.Disks = observeDisks(ctx, cfg, e.Status)
	})
	running.Go(func() {
		list, err := try(ctx, func() ([]pki.Status, error) { return pki.List(cfg) })
		if err != nil && e.Server { // agents lack most certificates of the list
			e.CertificatesErr = err.Error()
			return
		}
		e.Certificates = list
	})
	if e.Server {
		running.Go(func() {
			e.Machines = before(ctx, func() Machines { return AskMachines(ctx, cfg) }, Machines{Err: "no answer came in time"})
		})
		running.Go(func() {
			e.Datastore = before(ctx, func() Datastore { return ObserveDatastore(ctx, cfg) }, Datastore{Err: whyLate(e.Load).Error()})
		})
	}
	client, err := try(ctx, func() (objects.Client, error) { return objects.Connect(cfg, e.Server) })
	if err != nil {
		e.API.Err = err.Error()
	} else {
		running.Go(func() { e.observeCluster(ctx, client) })
	}
	running.Wait()
	e.Floating = floating.Statuses(cfg.Paths(), e.Cluster.Nodes)
	return e
}

// ListCertificates returns the values of Evidence.Certificates and Evidence.CertificatesErr.
func ListCertificates(cfg config.Config, server bool) (_ []pki.Status, problem string) {
	list, err := pki.List(cfg)
	if err != nil && server { // agents lack most certificates of the list
		return nil, err.Error()
	}
	return list, ""
}

// before returns the result of read, or late if ctx is done before. Reading from a disk that does not
// respond cannot be canceled.
func before[T any](ctx context.Context, read func() T, late T) T {
	result := make(chan T, 1)
	go func() { result <- read() }()
	select {
	case r := <-result:
		return r
	case <-ctx.Done():
		return late
	}
}

// try is like before, for functions that can fail. It returns an error if ctx is done before.
func try[T any](ctx context.Context, read func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	r := before(ctx, func() result {
		value, err := read()
		return result{value, err}
	}, result{err: whyLate(observeLoad())})
	return r.value, r.err
}

// observeCluster runs the API server's own checks, lists the objects of the cluster and tries what
// depends on them.
func (e *Evidence) observeCluster(ctx context.Context, client objects.Client) {
	limited, cancel := context.WithTimeout(ctx, APITimeout)
	defer cancel()
	if e.API = checkReadyz(limited, client); !e.API.Available() {
		return
	}
	e.Cluster, e.API.ListLatency = client.List(limited, e.Config.Node.Name, e.Server)
	e.Cluster.DropUnusedLease(before(ctx, func() config.DatastoreKind { return datastore.Kind(e.Config) }, ""))
	found := e.Cluster // the checks add to it
	var running sync.WaitGroup
	running.Go(func() {
		c := withServices(ctx, client, found)
		e.OpenPorts, e.HiddenListeners = observeOpenPorts(ctx, e.Config, c), observeHiddenListeners(c, e.Config.Node.Name)
	})
	running.Go(func() { e.DNS = observeDNS(ctx, e.Config) })
	running.Go(func() { e.Connections = observeConnections(ctx, e.Config, found.Nodes) })
	running.Go(func() { e.Storage = observeStorage(ctx, e.Config, client, found.Nodes) })
	if e.Server {
		running.Go(func() { e.Cluster.Tunnels = observeTunnels(ctx, client, found.Nodes) })
		running.Go(func() { e.Images = observeImages(ctx, e.Config) })
		running.Go(func() { e.Kept = observeKept(ctx, e.Config, e.Now) })
		running.Go(func() { e.Volumes = observeVolumes(ctx, e.Config, found.Volumes) })
		running.Go(func() { e.LacksSheet = ObserveSheet(ctx, e.Config) })
		running.Go(func() { e.Failover = observeFailover(ctx, e.Config, found) })
		running.Go(func() { e.Traffic = observeTraffic(ctx, e.Config, client, found) })
		running.Go(func() {
			listed := Evidence{Config: e.Config, Cluster: found}
			e.Sockets = observeSockets(ctx, listed, client, podsWithClients(listed), podFilesTimeout) // the doctor waits that long anyway
		})
		running.Go(func() { e.PodFiles = observePodFiles(ctx, Evidence{Config: e.Config, Cluster: found}, client) })
		running.Go(func() { e.Cluster.Keys = client.ReadKeys(ctx, references.Keyed(&found)) })
		running.Go(func() { e.Refusals = observeRefusals(ctx, Evidence{Config: e.Config, Cluster: found}, client) })
		running.Go(func() { e.Writes = observeWrites(ctx, client, found) })
	}
	running.Wait()
}

// checkReadyz asks the API server for the results of its own checks.
func checkReadyz(ctx context.Context, client objects.Client) API {
	a := API{URL: client.URL}
	start := time.Now()
	body, err := client.Kube.Discovery().RESTClient().Get().AbsPath("/readyz").Param("verbose", "true").MaxRetries(0).DoRaw(ctx)
	a.Latency = time.Since(start)
	a.Failed = failedChecks(string(body))
	if err != nil && len(a.Failed) == 0 {
		a.Err = err.Error()
	}
	return a
}

// failedChecks returns the names of the failed checks in the response to /readyz?verbose, which has
// lines like
//
//	[-]etcd failed: reason withheld
func failedChecks(text string) []string {
	var names []string
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "[-]"); ok {
			name, _, _ := strings.Cut(rest, " ")
			names = append(names, name)
		}
	}
	return names
}

// SlowAPI is a response time that users notice.
const SlowAPI = time.Second
