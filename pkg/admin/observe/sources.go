package observe

import (
	"context"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// Source names something that Collect reads.
type Source string

// Scope says for whom Collect reads.
type Scope uint8

// The scopes.
const (
	ForStatus       Scope = iota
	ForDaemon             // alerts, the history and metrics
	ForDoctor             // reads most, but what only it reads shows no problem
	ForNodes              // the list of nodes
	ForApplications       // the list of sites, and the gate of updates
	ForUser               // who may only use the API
)

// The sets of scopes for which a source is read.
const (
	doctor       = 1 << ForDoctor
	commands     = doctor | 1<<ForStatus
	verdicts     = commands | 1<<ForDaemon
	allMachines  = verdicts | 1<<ForNodes
	applications = verdicts | 1<<ForApplications
	users        = 1 << ForUser
)

// stage says what a source waits for.
type stage int

const (
	atOnce    stage = iota
	withAPI         // it responds
	withLists       // they have ended
	withReach       // it is known which nodes are silent
)

const (
	// probeAge is how long the good result of an expensive source is used again.
	probeAge = 5 * time.Minute
	// socketsAge is shorter than the interval of the history, so that each minute has an observation.
	socketsAge = 50 * time.Second
)

type source struct {
	name   Source
	scopes int
	stage  stage
	// read sets the fields of the source in found, which is empty.
	read func(ctx context.Context, e Evidence, found *Evidence)
	// maxAge is how long a result is used again, unless it shows a problem or isStale holds.
	maxAge  time.Duration
	isStale func(Evidence) bool
	// err returns why it was not read. It is nil if Cluster.Errs has that.
	err func(Evidence) string
	// hides is what the status cannot check without it, and lead begins the sentence about its error. Lists have neither.
	hides, lead string
}

// sources is set by init, because the functions in it use it.
var sources []source

func init() {
	sources = slices.Concat(
		lists(objects.MachineLists, allMachines|applications, 0),
		lists(objects.WorkloadLists, applications|users, 0),
		lists(objects.ServedLists, applications, 0),
		lists(objects.ControlLists, verdicts, probeAge),
		[]source{
			{name: "process", scopes: commands, read: readProcess},
			{name: "host", scopes: commands, read: readHost},
			{name: "pki", scopes: commands, read: readCertificates},
			{name: "unit", scopes: doctor, read: readUnit},
			{name: "servers", scopes: doctor, read: readServers},
			{name: "machines", scopes: allMachines, read: readMachines, err: func(e Evidence) string { return e.Machines.Err },
				hides: "the list of machines", lead: "not all machines were asked for their problems"},
			{name: "datastore", scopes: allMachines, read: readDatastore, err: func(e Evidence) string { return e.Datastore.Err },
				hides: "the datastore", lead: "cannot ask the datastore"},
			{name: "volumes", scopes: verdicts, stage: withAPI, read: readVolumes, err: func(e Evidence) string { return e.Volumes.Err },
				hides: "the backups of volumes", lead: "the sizes and backups of volumes were not checked"},
			{name: "sheet", scopes: commands, stage: withAPI, read: readSheet},
			{name: "kept", scopes: doctor, stage: withAPI, read: readKept},
			{name: "images", scopes: verdicts, stage: withAPI, read: readImages, maxAge: probeAge, err: func(e Evidence) string { return e.Images.Err },
				hides: "the imported images", lead: "the imported images were not checked"},
			{name: "conditions", scopes: verdicts, stage: withAPI, read: readUnready, err: func(e Evidence) string { return e.UnreadyErr },
				maxAge: probeAge, isStale: func(e Evidence) bool { return len(e.Unready) > 0 },
				hides: "the objects of add-ons", lead: "cannot list the objects of Flux and cert-manager"},
			{name: "reach", scopes: allMachines | applications, stage: withLists, read: readReach},
			{name: "traffic", scopes: applications, stage: withReach, read: readTraffic, err: func(e Evidence) string { return e.Traffic.Fault() },
				hides: "the requests of sites", lead: "the requests of sites were not checked"},
			{name: "writes", scopes: verdicts, stage: withReach, read: readWrites, maxAge: probeAge},
			{name: "dns", scopes: verdicts, stage: withReach, read: readDNS, maxAge: probeAge, isStale: func(e Evidence) bool { return e.DNS.Err != "" }},
			{name: "kubelets", scopes: verdicts, stage: withReach, read: readKubelets, maxAge: probeAge},
			{name: "storage", scopes: verdicts, stage: withReach, read: readStorage, maxAge: probeAge},
			{name: "keys", scopes: verdicts, stage: withReach, read: readKeys, maxAge: probeAge, isStale: lacksKeys},
			{name: "sockets", scopes: verdicts, stage: withReach, read: readSockets, maxAge: socketsAge, isStale: lacksSockets},
			{name: "ports", scopes: doctor, stage: withReach, read: readPorts},
			{name: "failover", scopes: doctor, stage: withReach, read: readFailover},
			{name: "files", scopes: doctor, stage: withReach, read: readPodFiles},
			{name: "refusals", scopes: doctor, stage: withReach, read: readRefusals},
		})
}

// ofAgents are the sources that the identity of a node can read. Only its doctor reads those that wait for the lists.
var ofAgents = []Source{"process", "host", "pki", "unit", "servers", "nodes", "pods", "dns", "kubelets", "storage", "ports"}

func lists(all []objects.List, scopes int, maxAge time.Duration) (found []source) {
	for _, l := range all {
		s := source{name: Source(l.Name), scopes: scopes, stage: withAPI, maxAge: maxAge}
		if l.Name == "nodes" {
			s.scopes |= users
		}
		s.read = func(ctx context.Context, e Evidence, found *Evidence) {
			start := time.Now()
			if err := l.Read(ctx, e.Client, &found.Cluster); err != nil {
				found.Cluster.Errs = map[string]string{l.Name: err.Error()}
			}
			if l.Timed {
				found.API.ListLatency = time.Since(start)
			}
		}
		found = append(found, s)
	}
	return found
}
