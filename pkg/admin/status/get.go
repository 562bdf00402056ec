package status

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/upgrade/updates"
)

// timeout limits each step, so that kelp status shows this machine soon when the cluster does not respond.
const timeout = 4 * time.Second

// Get summarizes the cluster. It sends no requests to an API server that is not ready according to the
// status of this machine.
func Get(ctx context.Context, cfg config.Config, machine localapi.Status) Cluster {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var (
		drill   *Drill
		stored  Stored
		trash   Trash
		planned updates.Summary
		running sync.WaitGroup
	)
	noAPI := apiProblem(machine.Components)
	server, _ := bundle.Installed(cfg.Paths()) // the evidence has this error
	if server {
		running.Go(func() { drill = getDrill(limited, cfg, noAPI) })
	}
	if server && noAPI == "" {
		running.Go(func() { stored = getStored(limited, cfg) })
		running.Go(func() { trash = getTrash(limited, cfg) })
		running.Go(func() { planned = getUpdates(limited, cfg) })
	}
	e := judge.Collect(ctx, observe.Evidence{Config: cfg, Status: &machine, API: observe.API{Err: noAPI}}, observe.Options{Timeout: timeout})
	running.Wait()
	if !server { // a server has asked its own process for these
		e.Machines.List = []observe.Machine{{Name: cfg.Node.Name, Report: observe.Report{Problems: nodes.SurveyProcess(e)}}}
	}
	c := Of(judge.Assess(ctx, e))
	c.addUsage(ctx, cfg)
	c.Drill = drill
	if drill != nil { // its data is a copy
		c.Unprotected = backups.Unprotected{}
	}
	c.Stored = stored
	c.Trash = trash
	c.Updates = planned
	if own, found := e.Machines.Named(cfg.Node.Name); found && stored.Dir != "" {
		c.Stored.Risk = own.Report.BackupRisk
		c.Stored.InTurns = backups.TakesTurns(e)
	}
	return c
}

// GetNodes is like Get, but returns only the machines.
func GetNodes(ctx context.Context, cfg config.Config) Cluster {
	e := observe.Collect(ctx, observe.Evidence{Scope: observe.ForNodes, Config: cfg}, observe.Options{Timeout: timeout})
	return machinesOf(e, judge.Of(e).Verdicts)
}

// Of returns the summary of the evidence and its verdicts.
func Of(judged judge.Result) Cluster {
	e := judged.Evidence
	c := machinesOf(e, judged.Verdicts)
	c.Applications = judged.Applications
	c.Certificate = nextExpiry(e.Certificates, e.Now)
	c.Floating = e.Floating
	c.Volumes.Unknown = e.Volumes.Err
	c.Unprotected = backups.FindUnprotected(e)
	if len(e.Volumes.List) > 0 {
		c.Volumes = countVolumes(e.Volumes.List)
		c.Volumes.Running = e.Volumes.Running
		c.Volumes.Without = c.Unprotected.NoBackup
	}
	c.History = historyOf(e.Cluster.Snapshots, e.Volumes.List)
	c.NoSecondCopy = backups.LacksSecondCopy(e)
	if e.Status != nil {
		c.version = e.Status.Version
		c.own = c.ownProblems(e.Config.Node.Name, e.Status.Problems)
	}
	return c
}

func machinesOf(e observe.Evidence, verdicts issue.Verdicts) Cluster {
	c := Cluster{Problem: whyIncomplete(e), Datastore: Datastore{Kind: e.Datastore.Kind, Problem: e.Datastore.Err}, Verdicts: verdicts, agent: !e.Server}
	c.add(e.Cluster, e.Datastore.Members)
	c.markDown(e.Machines)
	c.markSilent(e.Failover.Silent)
	c.addFindings(e.AllMachines())
	return c
}

// Conclusion returns the last line of the status.
func (c Cluster) Conclusion() string {
	if c.agent && c.Verdicts.Concerns() == "" {
		return "this agent works; for the cluster, run kelp status on a server"
	}
	if unprotected := c.Unprotected.String(); unprotected != "" {
		return c.Verdicts.Conclusion() + "; unprotected: " + unprotected
	}
	return c.Verdicts.Conclusion()
}

// Headline returns the first line of the status. It is the conclusion with a capital letter, so that a
// script that searches for the last line finds it only once.
func (c Cluster) Headline() string {
	text := c.Conclusion()
	return strings.ToUpper(text[:1]) + text[1:]
}

// apiProblem returns why the API server of this machine is not available, or "".
func apiProblem(components []supervisor.Status) string {
	for _, c := range components {
		if c.Name == names.APIServer && c.State != supervisor.Ready && c.State != supervisor.Degraded {
			return "the API server is " + string(c.State)
		}
	}
	return ""
}

// whyIncomplete returns what the summary lacks, or "".
func whyIncomplete(e observe.Evidence) string {
	if e.API.Err != "" {
		return e.API.Err
	}
	if why := e.WhyLacks("nodes", "leases", "snapshots"); why != "" {
		return why
	}
	if !e.Server {
		return "this is an agent: run kelp status on a server to see the other nodes"
	}
	if e.API.Fault() != "" {
		return "the API server is not ready: " + e.API.Fault()
	}
	return ""
}
