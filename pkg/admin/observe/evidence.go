package observe

import (
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/node/paths"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// Evidence is what Collect found. A field that could not be read is empty, and the field with the
// suffix Err says why.
type Evidence struct {
	Scope     Scope
	Client    objects.Client // has read the objects
	Now       time.Time
	Config    config.Config
	ConfigErr string
	Server    bool // this machine is a server

	Status    *localapi.Status // nil if kelp does not respond
	StatusErr string
	Unit      Unit
	Host      []issue.Issue // results of the preflight checks

	// Servers are the attempts to connect to the API of the other servers of the cluster.
	Servers []Connection
	// Machines is empty on an agent.
	Machines Machines
	Load     Load
	Disks    []health.Problem // what the doctor has measured itself

	Certificates    []pki.Status
	CertificatesErr string

	Datastore   Datastore
	API         API
	Cluster     objects.Cluster
	DNS         DNS
	Connections []Connection
	Paths       *paths.Report
	OpenPorts   []OpenPort
	Kept        Kept
	Images      Images
	Floating    []floating.Status
	Writes      []Write
	Storage     []Storage
	Volumes     Volumes
	Failover    Failover
	Traffic     Traffic
	Refusals    Refusals
	Unready     []objects.Unready
	UnreadyErr  string
	LacksISCSI  bool // this machine has no iscsiadm
	LacksSheet  bool // the result of observeSheet

	PodFiles        PodFiles
	HiddenListeners []HiddenListener
	// Sockets has an entry for each pod whose node was asked, by its UID.
	Sockets map[types.UID]PodSockets

	options Options
	graph   *references.Graph
}

// IsOfServerProcess reports whether kelp itself has collected the evidence, and so has not asked for its status.
func (e Evidence) IsOfServerProcess() bool {
	return e.Status == nil && e.StatusErr == "" && e.API.Available()
}

// Component returns the status of a component of this machine, or an empty one if it is unknown.
func (e Evidence) Component(name string) supervisor.Status {
	if e.Status != nil {
		for _, c := range e.Status.Components {
			if c.Name == name {
				return c
			}
		}
	}
	return supervisor.Status{}
}

// Reported returns the first problem of this machine with a code, or an empty one.
func (e Evidence) Reported(code health.Code) health.Problem {
	if e.Status != nil {
		for _, p := range e.Status.Problems {
			if p.Code == code {
				return p
			}
		}
	}
	return health.Problem{}
}

// Unit is the systemd unit of kelp.
type Unit struct {
	Name     string // empty without a unit
	Active   string // ActiveState of systemd
	Enabled  bool   // it starts at boot
	Disabled bool   // it does not; other units can start one that is neither
	Result   string // of the last run
	Restarts string
	Running  bool // it has a process
	// AwaitedAddress is why the process lacks an address, if it waits for one.
	AwaitedAddress string
	// Exit and Before are why its last run and the one before have ended, if kelp has recorded that.
	Exit, Before health.Problem
}

// API is the response of the API server to /readyz.
type API struct {
	URL     string
	Err     string
	Latency time.Duration
	Failed  []string // names of failed checks
	// ListLatency is the duration of the slowest list request.
	ListLatency time.Duration
}

// Available reports whether the API server responds to requests.
func (a API) Available() bool { return a.URL != "" && a.Err == "" }

// Fault returns why the API server is not ready, or "".
func (a API) Fault() string {
	if len(a.Failed) > 0 {
		return "failed checks: " + strings.Join(a.Failed, ", ")
	}
	return a.Err
}

// Datastore describes how the datastore responds.
type Datastore struct {
	Kind  config.DatastoreKind
	Reads []time.Duration // of linearizable reads
	Err   string
	Size  int64 // of the database, in bytes

	// The remaining fields are about etcd. Latencies are 0 if they are unknown.

	Members []voters.Member
	Alarms  []string
	// Fsync and Commit are 99th percentiles of writes to the log and the database of this member.
	Fsync, Commit time.Duration
	// RoundTrip is the median time of a message to other members.
	RoundTrip     time.Duration
	LeaderChanges int
	NoLeader      bool
}

// External reports whether kelp does not run the datastore.
func (d Datastore) External() bool { return d.Kind == config.DatastoreExternal }

// DNS is the response of the cluster DNS to this machine.
type DNS struct {
	Server  string // empty if it was not queried
	Name    string
	Err     string
	Latency time.Duration

	OutsideErr string   // for names outside the cluster, if the host resolves them
	Silent     []string // the DNS servers of the host, if none responds
	Wildcard   Wildcard
}

// Connection is an attempt to connect to another node.
type Connection struct {
	Node       string
	Address    string
	PodNetwork bool // the address belongs to the pod network
	Err        string
	// Silent is set if the machine accepts connections, but no process responds.
	Silent bool
}
