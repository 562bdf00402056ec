package observe

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/node/firewall"
	"github.com/kelp-project/kelp/pkg/node/floating"
)

const (
	// collectTimeout limits the sources of the doctor.
	collectTimeout = 10 * time.Second
	// APITimeout limits the requests for objects, so that there is time for the sources that need them.
	APITimeout = 8 * time.Second
	// probeTimeout is longer than the limits of the single requests of such a source.
	probeTimeout = 6 * time.Second
)

// Options change how Collect reads.
type Options struct {
	// Timeout limits the requests to the API and the datastore. The default is APITimeout.
	Timeout time.Duration
	// Machines returns the reports of all machines. The default is AskMachines.
	Machines func(context.Context, config.Config) Machines
	// Host runs the checks of this machine. The default runs those that can find an error.
	Host func() []issue.Issue
	// Firewall returns the rules of this machine. The default reads them.
	Firewall firewall.Reading
	// Blames reports whether a source shows a problem. Such a result is used only once, so blame always rests on
	// new evidence, and a repair is noticed at once.
	Blames func(Evidence, Source) bool
}

// Collect adds the sources of its scope to evidence that has a configuration. It leaves the API alone if the
// evidence already has an error of it.
func Collect(ctx context.Context, e Evidence, opts Options) Evidence {
	if e.Scope == ForDoctor {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, collectTimeout)
		defer cancel()
	}
	opts.Timeout = cmp.Or(opts.Timeout, APITimeout)
	if opts.Firewall == nil {
		opts.Firewall = firewall.ReadOnce(ctx)
	}
	e.Now = time.Now()
	e.options = opts
	if e.Scope != ForUser {
		e.Server, _ = try(ctx, func() (bool, error) { return bundle.Installed(e.Config.Paths()) }) // the client has this error, too
	}
	kept := e.recentResults()
	local := e.start(ctx, atOnce, kept)
	e.connect(ctx)
	for stage := withAPI; stage <= withReach && e.API.Available(); stage++ {
		e.add(e.start(ctx, stage, kept)())
		if stage == withAPI && e.Server {
			e.Cluster.DropUnusedLease(before(ctx, func() config.DatastoreKind { return datastore.Kind(e.Config) }, ""))
		}
	}
	e.add(local())
	if e.API.Fault() == "" {
		e.addKept(ctx, kept)
	}
	if e.Scope != ForUser {
		e.Floating = floating.Statuses(e.Config.Paths(), e.Cluster.Nodes)
	}
	return e.WithoutLeaving()
}

// connect sets Client and API.
func (e *Evidence) connect(ctx context.Context) {
	if e.API.Err != "" {
		return
	}
	if cfg, server := e.Config, e.Server; e.Scope != ForUser {
		client, err := try(ctx, func() (objects.Client, error) { return objects.Connect(cfg, server) })
		if err != nil {
			e.API.Err = err.Error()
			return
		}
		e.Client = client
	}
	e.API.URL = e.Client.URL
	if allMachines&(1<<e.Scope) != 0 {
		ctx, cancel := context.WithTimeout(ctx, e.options.Timeout)
		defer cancel()
		e.API = checkReadyz(ctx, e.Client)
	}
}

func (e Evidence) reads(s source) bool {
	switch {
	case !e.Scope.Has(s.name):
		return false
	case !e.Server && e.Scope != ForUser:
		return slices.Contains(ofAgents, s.name) && (s.stage <= withAPI || e.Scope == ForDoctor)
	case e.API.Fault() != "" && s.stage != atOnce: // the objects can be out of date
		return e.Scope == ForDoctor || ForNodes.Has(s.name)
	}
	return true
}

// start begins to read the sources of a stage that are not kept, and returns a function that waits for their results.
func (e Evidence) start(ctx context.Context, at stage, kept map[Source]Evidence) (wait func() []Evidence) {
	return e.readAll(ctx, slices.DeleteFunc(slices.Clone(sources), func(s source) bool {
		_, isKept := kept[s.name]
		return s.stage != at || !e.reads(s) || isKept
	}))
}

func (e Evidence) readAll(ctx context.Context, list []source) (wait func() []Evidence) {
	results := make([]Evidence, len(list))
	var running sync.WaitGroup
	for i, s := range list {
		running.Go(func() {
			limited, cancel := context.WithTimeout(ctx, e.limitOf(s))
			defer cancel()
			s.read(limited, e, &results[i])
			isWhole := ctx.Err() == nil && len(e.Cluster.Errs) == 0 && s.errIn(results[i]) == ""
			if s.maxAge > 0 && e.Scope == ForDaemon && isWhole {
				results[i].Now = e.Now
				recent.Store(s.name, results[i])
			} else {
				recent.Delete(s.name)
			}
		})
	}
	return func() []Evidence {
		running.Wait()
		return results
	}
}

func (e Evidence) limitOf(s source) time.Duration {
	switch {
	case s.stage == withAPI:
		return e.options.Timeout
	case e.Scope == ForDoctor, s.name == "machines":
		return 2 * collectTimeout // the doctor and the requests have their own limits
	case s.stage == atOnce:
		return e.options.Timeout
	}
	return probeTimeout
}

// add copies the fields that sources have set.
func (e *Evidence) add(results []Evidence) {
	for _, found := range results {
		errs := map[string]string{}
		maps.Copy(errs, e.Cluster.Errs)
		maps.Copy(errs, found.Cluster.Errs)
		copySet(&e.Cluster, &found.Cluster)
		copySet(&e.Failover, &found.Failover)
		e.Cluster.Errs = errs
		e.API.ListLatency = max(e.API.ListLatency, found.API.ListLatency)
		found.Now = e.Now
		found.API = e.API
		found.Cluster = e.Cluster
		found.Failover = e.Failover
		copySet(e, &found)
	}
}

// copySet copies the fields of a struct that are not zero.
func copySet[T any](to, from *T) {
	source := reflect.ValueOf(from).Elem()
	for i := range source.NumField() {
		if field := source.Field(i); !field.IsZero() {
			reflect.ValueOf(to).Elem().Field(i).Set(field)
		}
	}
}
