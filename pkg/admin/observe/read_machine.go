package observe

import (
	"context"
	"sync"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// readProcess asks kelp for its status, unless the evidence has that.
func readProcess(ctx context.Context, e Evidence, found *Evidence) {
	if e.Status != nil {
		return
	}
	limited, cancel := context.WithTimeout(ctx, APITimeout)
	defer cancel()
	var running sync.WaitGroup
	defer running.Wait()
	if st, err := localapi.Ask(limited, e.Config.Paths().StatusSocket); err != nil {
		found.StatusErr = err.Error()
	} else {
		found.Status = &st
		running.Go(func() { found.Paths = observePaths(limited, e.Config) })
	}
	found.Disks = observeDisks(ctx, e.Config, found.Status)
}

func readHost(ctx context.Context, e Evidence, found *Evidence) {
	if e.options.Host == nil {
		found.Host = before(ctx, func() []issue.Issue { return preflight.InspectForErrors(e.Config, roleOf(e.Config)).Findings }, nil)
		return
	}
	found.Load = observeLoad()
	found.Host = before(ctx, e.options.Host, []issue.Issue{unfinishedChecks(found.Load)})
}

func readCertificates(ctx context.Context, e Evidence, found *Evidence) {
	list, err := try(ctx, func() ([]pki.Status, error) { return pki.List(e.Config) })
	if err != nil && e.Server { // agents lack most certificates of the list
		found.CertificatesErr = err.Error()
		return
	}
	found.Certificates = list
}

func readUnit(ctx context.Context, e Evidence, found *Evidence) {
	found.Unit = observeUnit(ctx, e.Server, e.Config.Paths())
}

func readServers(ctx context.Context, e Evidence, found *Evidence) {
	found.Servers = before(ctx, func() []Connection { return observeServers(ctx, e.Config) }, nil)
}

func readMachines(ctx context.Context, e Evidence, found *Evidence) {
	ask := e.options.Machines
	if ask == nil {
		ask = AskMachines
	}
	found.Machines = before(ctx, func() Machines { return ask(ctx, e.Config) }, Machines{Err: "no answer came in time"})
}

// readDatastore measures reads only for the doctor.
func readDatastore(ctx context.Context, e Evidence, found *Evidence) {
	if e.Scope != ForDoctor {
		found.Datastore = observeMembers(ctx, e.Config)
		return
	}
	found.Datastore = before(ctx, func() Datastore { return ObserveDatastore(ctx, e.Config) }, Datastore{Err: whyLate(observeLoad()).Error()})
}
