package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) metav1.Time { return metav1.NewTime(noon.Add(-d)) }

func readyNode(name string) corev1.Node {
	return corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Status: corev1.NodeStatus{
			Conditions:  []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: ago(time.Second)}},
			Addresses:   []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "10.0.0.9"}},
			Allocatable: corev1.ResourceList{"cpu": resource.MustParse("2"), "memory": resource.MustParse("4Gi")},
			NodeInfo:    corev1.NodeSystemInfo{KubeletVersion: "v1.37.2+kelp1"},
		},
	}
}

// healthy returns the evidence of a server without problems.
func healthy() observe.Evidence {
	cfg := config.Default()
	cfg.Node.Name = "main"
	ready := func(name string) supervisor.Status { return supervisor.Status{Name: name, State: supervisor.Ready} }
	return observe.Evidence{
		Now: noon, Config: cfg, Server: true,
		Status: &localapi.Status{Version: "v1.37.2+kelp1", Node: "main", Ready: true, Snapshot: supervisor.Snapshot{
			Started:    noon.Add(-3 * time.Hour),
			Components: []supervisor.Status{ready("datastore"), ready("apiserver"), ready("controller-manager"), ready("kubelet")},
		}},
		Unit: observe.Unit{Name: "kelp", Active: "active"},
		Certificates: []pki.Status{
			{Name: "server-ca", NotBefore: noon.Add(-time.Hour), NotAfter: noon.AddDate(10, 0, 0), DaysLeft: 3650},
			{Name: "kubelet", Signer: "client-ca", NotBefore: noon.Add(-time.Hour), NotAfter: noon.AddDate(0, 0, 364), DaysLeft: 364},
		},
		Datastore: observe.Datastore{Kind: config.DatastoreSQLite, Reads: []time.Duration{time.Millisecond}},
		API:       observe.API{URL: "https://127.0.0.1:6443", Latency: 3 * time.Millisecond},
		DNS:       observe.DNS{Server: "10.43.0.10", Name: "kubernetes.default.svc.cluster.local", Latency: time.Millisecond},
		Cluster: objects.Cluster{
			Nodes:       []corev1.Node{readyNode("main")},
			Deployments: []appsv1.Deployment{{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "coredns"}, Spec: appsv1.DeploymentSpec{Replicas: ptr.To(int32(1))}, Status: appsv1.DeploymentStatus{AvailableReplicas: 1}}},
			DNS:         &corev1.Service{Spec: corev1.ServiceSpec{ClusterIPs: []string{"10.43.0.10"}}},
			DNSSlices:   []discoveryv1.EndpointSlice{{Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"10.42.0.2"}}}}},
			Classes:     []storagev1.StorageClass{{ObjectMeta: metav1.ObjectMeta{Name: "local-path"}}},
			Tunnels:     map[string]string{"main": ""},
			Snapshots:   []apis.Snapshot{snapshotObject("s1", "Good", noon.Add(-time.Hour))},
		},
	}
}

func snapshotObject(name, state string, created time.Time) apis.Snapshot {
	return apis.Snapshot{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"kelp.io/node": "main"}},
		Spec:       apis.SnapshotSpec{Node: "main", Location: "/s/" + name + ".snapshot.zst", Created: created},
		Status:     apis.SnapshotStatus{State: state, Message: "truncated"},
	}
}

func TestHealthyServerHasNoProblems(t *testing.T) {
	t.Parallel()
	r := Diagnose(healthy())
	var subjects []string
	for _, a := range r.Findings {
		subjects = append(subjects, a.Subject)
		if a.Level != issue.Good {
			t.Errorf("%+v", a)
		}
	}
	const want = "kelp certificates datastore api controllers nodes dns pods snapshots"
	if got := strings.Join(subjects, " "); got != want || r.Summary() != "no problems found" {
		t.Errorf("got %s, want %s: %s", got, want, r.Summary())
	}
}

// fault is a change to healthy evidence and the expected finding.
type fault struct {
	change func(*observe.Evidence)
	level  issue.Level
	// want are parts of one finding, in this order: subject, text, cause, next commands.
	want []string
}

func (f fault) check(t *testing.T, name string) {
	t.Helper()
	e := healthy()
	f.change(&e)
	r := Diagnose(e)
	var all strings.Builder
	for _, a := range withEffects(r) {
		line := fmt.Sprintf("%s: %s | %s | %s", a.Subject, a.Text, a.Cause, strings.Join(a.Next, " ; "))
		if a.Level == f.level && inOrder(line, f.want) {
			return
		}
		fmt.Fprintf(&all, "%s %s\n", a.Level, line)
	}
	t.Errorf("%s: no finding of level %s contains %q:\n%s", name, f.level, f.want, all.String())
}

// reports returns a change in which a ready component has a problem.
func reports(p health.Problem) func(*observe.Evidence) {
	return func(e *observe.Evidence) { e.Status.Problems = append(e.Status.Problems, p.Complete("kubelet", noon)) }
}

func inOrder(text string, parts []string) bool {
	for _, part := range parts {
		i := strings.Index(text, part)
		if i < 0 {
			return false
		}
		text = text[i+len(part):]
	}
	return true
}

func TestKelpAndAPIServer(t *testing.T) {
	t.Parallel()
	down := func(e *observe.Evidence) {
		e.Status, e.StatusErr = nil, localapi.ErrNotRunning.Error()
		e.API = observe.API{URL: "https://127.0.0.1:6443", Err: "connection refused"}
		e.Datastore = observe.Datastore{Kind: config.DatastoreSQLite, Err: "kelp is stopped"}
		e.Unit.Active = "inactive"
	}
	hanging := func(e *observe.Evidence) {
		down(e)
		e.StatusErr, e.Unit.Active = "deadline exceeded", "active"
	}
	degraded := func(e *observe.Evidence, name, why string) {
		e.Status.Ready = false
		for i, c := range e.Status.Components {
			if c.Name == name {
				e.Status.Components[i].State, e.Status.Components[i].LastError = supervisor.Degraded, why
			}
		}
	}
	for name, f := range map[string]fault{
		"stopped":         {down, issue.Problem, []string{"kelp: kelp is not running", "it was stopped", "systemctl start kelp"}},
		"disabled":        {func(e *observe.Evidence) { e.Unit.Disabled = true }, issue.Warning, []string{"boot: kelp does not start after a reboot", "systemctl enable kelp"}},
		"restarts itself": {func(e *observe.Evidence) { down(e); e.Unit.Active = "active" }, issue.Problem, []string{"probably restarting itself", "if that lasts"}},
		"failed with an error": {func(e *observe.Evidence) {
			down(e)
			e.Unit.Active, e.Unit.Exit = "failed", health.Problem{Code: health.StartFailed, Cause: "port 6443 (API server) is in use by socat"}
		}, issue.Problem, []string{"kelp: kelp is not running", "port 6443 (API server) is in use by socat", "journalctl -u kelp"}},
		"no unit": {func(e *observe.Evidence) { down(e); e.Unit = observe.Unit{} }, issue.Problem, []string{"kelp: kelp is not running", "no systemd unit", "kelp server"}},
		"restarts": {func(e *observe.Evidence) {
			e.Status.Started, e.Unit.Restarts, e.Unit.Before = noon.Add(-time.Minute), "5", health.Problem{Code: health.DiskFull, Cause: "write 1.wal: no space left on device"}
		}, issue.Warning, []string{"kelp: systemd restarted kelp 5 times", "no space left on device", "df -h /var/lib/kelp", "free some space"}},
		"restarting": {func(e *observe.Evidence) {
			down(e)
			e.Unit.Active, e.Unit.Running, e.Unit.Before = "activating", true, health.Problem{Code: health.DatastoreDamaged, Cause: "datastore: failed to read WAL: wal: crc mismatch", Remedy: "see the log"}
		}, issue.Problem, []string{"kelp: kelp is not running", "wal: crc mismatch", "kelp snapshot restore", "journalctl -u kelp"}},
		"damaged data of one of several servers": {func(e *observe.Evidence) {
			down(e)
			e.Datastore.Kind = config.DatastoreEtcd
			e.Servers = []observe.Connection{{Node: "b"}}
			e.Unit.Active, e.Unit.Exit = "failed", health.Problem{Code: health.DatastoreDamaged, Cause: "start etcd: wal: crc mismatch"}
		}, issue.Problem, []string{"kelp: kelp is not running", "wal: crc mismatch", "systemctl stop kelp; mv /var/lib/kelp/server/db/etcd /root/damaged-etcd; systemctl start kelp"}},
		"read-only disk": {func(e *observe.Evidence) {
			down(e)
			e.Unit.Active, e.Unit.Exit = "failed", health.Problem{Code: health.DiskReadOnly, Cause: "datastore: failed to open: read-only file system"}
		}, issue.Problem, []string{"kelp: kelp is not running", "read-only file system", "dmesg", "mount it writable"}},
		"killed by the kernel": {func(e *observe.Evidence) {
			down(e)
			e.Unit.Active, e.Unit.Result, e.Unit.Exit.Cause = "failed", "oom-kill", "containerd: something else"
		}, issue.Problem, []string{"kelp: kelp is not running", "too little memory"}},
		"killed after an earlier error": {func(e *observe.Evidence) {
			down(e)
			e.Unit.Active, e.Unit.Result, e.Unit.Before.Cause = "activating", "signal", "stale"
		}, issue.Problem, []string{"kelp: kelp is not running | it is still starting"}},
		"rejected change":         {reports(health.Problem{Code: health.ConfigInvalid, Cause: "typo"}), issue.Problem, []string{"kelp: the configuration is invalid", "typo", "kelp config show"}},
		"copied machine":          {reports(health.Problem{Code: health.MachineCopied, Cause: "two machines"}), issue.Problem, []string{"nodes: two machines", "on the other one"}},
		"code of a later release": {reports(health.Problem{Code: "new", Object: "x", Severity: health.Warning, Cause: "why", Remedy: "how"}), issue.Warning, []string{"kelp: x: why", "how"}},
		"degraded for a moment": {func(e *observe.Evidence) {
			degraded(e, "apiserver", "timed out")
			e.Status.Components[1].Since = noon.Add(-3 * time.Second)
		}, issue.Warning, []string{"kelp: component apiserver has been degraded for 3s", "timed out"}},
		"a component": {func(e *observe.Evidence) { degraded(e, "kubelet", "PLEG is not healthy") }, issue.Problem, []string{"kelp: component kubelet is degraded", "PLEG is not healthy", "grep kubelet"}},
		"a component that is retried": {func(e *observe.Evidence) {
			degraded(e, "kubelet", "unknown field")
			for i, c := range e.Status.Components {
				if c.Name == names.Kubelet {
					e.Status.Components[i].State, e.Status.Components[i].NextTry = supervisor.Failing, noon.Add(10*time.Minute)
				}
			}
		}, issue.Problem, []string{"kelp: component kubelet failed; the other components keep running", "unknown field", "kelp retries it in 10m, or as soon as its configuration changes"}},
		"hanging":                         {hanging, issue.Problem, []string{"kelp: kelp does not respond on its status socket: deadline exceeded", "the systemd unit is active, but the process does not respond", "systemctl restart kelp"}},
		"api: kelp hangs":                 {hanging, issue.Problem, []string{"api: the API server is unreachable", "kelp is running but does not respond"}},
		"its datastore hangs":             {hanging, issue.Unknown, []string{"datastore: not checked: kelp is running but does not respond"}},
		"invalid configuration":           {func(e *observe.Evidence) { e.ConfigErr = "config.yaml:3: unknown key" }, issue.Problem, []string{"kelp: the configuration is invalid", "config.yaml:3: unknown key"}},
		"api: kelp is down":               {down, issue.Problem, []string{"api: the API server is unreachable", "kelp is not running"}},
		"checks that need the API server": {down, issue.Unknown, []string{"cluster: nodes, pods", "were not checked: the API server is unreachable"}},
		"api: datastore unreachable":      {func(e *observe.Evidence) { e.Datastore.Err, e.API.Err = "context deadline exceeded", "timeout" }, issue.Problem, []string{"api: the API server at https://127.0.0.1:6443 is unreachable", "the datastore does not respond: context deadline exceeded"}},
		"api: waiting": {func(e *observe.Evidence) {
			e.API.Err = "refused"
			e.Status.Components[1] = supervisor.Status{Name: "apiserver", State: supervisor.Waiting, WaitingFor: []string{names.Datastore, names.APIListener}}
		}, issue.Problem, []string{"api:", "it is waiting for datastore, api-listener", "kelp status"}},
		"api: a certificate": {func(e *observe.Evidence) {
			e.API.Err, e.Certificates[1].NotAfter = "x509: expired", noon.Add(-time.Hour)
		}, issue.Problem, []string{"api:", "certificate kubelet expired", "kelp certificate rotate kubelet"}},
		"api: another certificate": {func(e *observe.Evidence) {
			e.API.Err, e.Certificates[1].NotAfter = "connection refused", noon.Add(-time.Hour)
		}, issue.Problem, []string{"api:", "is unreachable | connection refused"}},
		"api: health checks": {func(e *observe.Evidence) {
			e.API.Failed, e.Datastore.Err = []string{"etcd"}, "timeout"
		}, issue.Problem, []string{"api: health checks of the API server fail: etcd"}},
		"api: etcd was slow for a moment": {func(e *observe.Evidence) {
			e.API.Failed, e.Datastore.Reads = []string{"etcd", "etcd-readiness"}, []time.Duration{2 * time.Second}
		}, issue.Warning, []string{"api: the API server reported for a moment that the datastore does not respond", "a read took up to 2s"}},
		"api: slow": {func(e *observe.Evidence) {
			e.API.ListLatency = 3 * time.Second
			e.Load = observe.Load{Average: 9, CPUs: 2}
		}, issue.Warning, []string{"api: the API server is slow: a request took 3s", "too little CPU: the load average is 9.0 with 2 CPUs"}},
		"api: slow without evidence": {func(e *observe.Evidence) { e.API.ListLatency = 3 * time.Second }, issue.Warning, []string{"api: the API server is slow", "unknown", "apiserver_current_inflight_requests"}},
		"api: on an agent": {func(e *observe.Evidence) {
			e.Server, e.API.Err = false, "connection refused"
		}, issue.Problem, []string{"api:", "no server is reachable: connection refused", "on a server: kelp doctor"}},
		"api: on an agent, with a server that responds": {func(e *observe.Evidence) {
			e.Server = false
			e.API.Err = "timeout"
			e.Servers = []observe.Connection{{Node: "a", Err: "refused"}, {Node: "b"}}
		}, issue.Problem, []string{"api:", "1 of 2 servers respond, but requests fail: timeout"}},
		"expired certificate": {func(e *observe.Evidence) {
			e.Certificates[1].NotAfter, e.Certificates[1].DaysLeft = noon.Add(-50*time.Hour), -3
		}, issue.Problem, []string{"certificates: certificate kubelet expired 3 days ago", "kelp certificate rotate kubelet"}},
		"damaged certificate": {func(e *observe.Evidence) {
			e.Certificates[1] = pki.Status{Name: "kubelet", Signer: "client-ca", Damaged: "c.crt: contains no certificate"}
		}, issue.Problem, []string{"certificates: certificate kubelet is damaged", "contains no certificate", "kelp certificate rotate kubelet"}},
		"certificate that was not renewed": {func(e *observe.Evidence) {
			e.Certificates[1].NotBefore, e.Certificates[1].NotAfter, e.Certificates[1].DaysLeft = noon.AddDate(0, 0, -24), noon.AddDate(0, 0, 6), 6
		}, issue.Warning, []string{"certificates: certificate kubelet expires in 6 days", "kelp certificate rotate kubelet"}},
		"CA that expires": {func(e *observe.Evidence) { e.Certificates[0].DaysLeft = 100 }, issue.Warning, []string{"certificates: CA server-ca expires in 100 days", "kelp certificate rotate-ca"}},
		"clock that is behind": {func(e *observe.Evidence) {
			e.Certificates[1].NotBefore = noon.Add(24 * time.Hour)
		}, issue.Problem, []string{"certificates: certificate kubelet is not valid before 2026-01-03", "the clock of this machine is behind", "timedatectl"}},
	} {
		f.check(t, name)
	}
}

func TestDatastore(t *testing.T) {
	t.Parallel()
	etcd := func(e *observe.Evidence) {
		e.Datastore.Kind, e.Datastore.Fsync, e.Datastore.Commit = config.DatastoreEtcd, 2*time.Millisecond, 4*time.Millisecond
		e.Datastore.Members = []voters.Member{{Name: "a", Leader: true}, {Name: "b"}, {Name: "c"}}
	}
	for name, f := range map[string]fault{
		"healthy":     {etcd, issue.Good, []string{"datastore: etcd responds in 1ms", "at most 2ms"}},
		"unreachable": {func(e *observe.Evidence) { e.Datastore.Err = "timeout" }, issue.Problem, []string{"datastore: the datastore does not respond", "timeout"}},
		"unreachable because of the disk": {func(e *observe.Evidence) {
			etcd(e)
			e.Datastore.Fsync, e.Datastore.Err = 4*time.Second, "context deadline exceeded"
		}, issue.Problem, []string{"datastore: the datastore does not respond", "the disk is slow: 1% of etcd's fsyncs take over 4s", "context deadline exceeded", "vmstat 1 5"}},
		"kelp is not running": {func(e *observe.Evidence) { e.Status, e.Datastore.Err = nil, "kelp is stopped" }, issue.Unknown, []string{"datastore: not checked: kelp is not running"}},
		"external, unreachable": {func(e *observe.Evidence) {
			e.Status = nil
			e.Datastore = observe.Datastore{Kind: config.DatastoreExternal, Err: "connection refused"}
		}, issue.Problem, []string{"datastore: the datastore does not respond", "connection refused", "reachable from this machine"}},
		"slow disk": {func(e *observe.Evidence) {
			etcd(e)
			e.Datastore.Reads[0], e.Datastore.Fsync = 400*time.Millisecond, 64*time.Millisecond
		}, issue.Warning, []string{"datastore: the datastore is slow: a read takes 400ms", "the disk is slow: 1% of etcd's fsyncs take over 64ms", "vmstat 1 5"}},
		"slow network": {func(e *observe.Evidence) {
			etcd(e)
			e.Datastore.Reads[0], e.Datastore.RoundTrip = 400*time.Millisecond, 200*time.Millisecond
		}, issue.Warning, []string{"datastore: the datastore is slow", "the network between servers is slow: a round trip takes 200ms"}},
		"slow network and a busy CPU": {func(e *observe.Evidence) {
			etcd(e)
			e.Datastore.Reads[0], e.Datastore.RoundTrip, e.Load.Pressure = 400*time.Millisecond, 200*time.Millisecond, &observe.Pressure{CPU: 63}
		}, issue.Warning, []string{"datastore: the datastore is slow", "a round trip takes 200ms", "too little CPU"}},
		"slow without a known cause": {func(e *observe.Evidence) { e.Datastore.Reads[0] = 400 * time.Millisecond }, issue.Warning, []string{"datastore: the datastore is slow", "unknown", "top"}},
		"slow disk below SQLite": {func(e *observe.Evidence) {
			e.Host = []issue.Issue{{Level: issue.Warning, Subject: "disk speed", Text: "p95 40ms"}}
		}, issue.Warning, []string{"datastore: the datastore is slower than recommended", "p95 40ms"}},
		"slow disk, fast reads": {func(e *observe.Evidence) { etcd(e); e.Datastore.Commit = 128 * time.Millisecond }, issue.Warning, []string{"datastore: the datastore is slower than recommended", "commits"}},
		"many leader changes":   {func(e *observe.Evidence) { etcd(e); e.Datastore.LeaderChanges = 40 }, issue.Warning, []string{"datastore: the etcd leader changed 40 times"}},
		"unreachable member":    {func(e *observe.Evidence) { etcd(e); e.Datastore.Members[1].Problem = "unreachable: refused" }, issue.Problem, []string{"datastore: etcd member b: unreachable: refused", "on b: kelp doctor"}},
		"member without leader": {func(e *observe.Evidence) {
			etcd(e)
			e.Servers = []observe.Connection{{Node: "b"}}
			e.Datastore.Members[1].Problem, e.Datastore.Members[1].URLs = "has no leader", []string{"https://10.0.0.9:2379"}
		}, issue.Problem, []string{"datastore: etcd member b: has no leader", "2380/tcp is blocked between servers"}},
		"no redundancy": {func(e *observe.Evidence) { etcd(e); e.Datastore.Members[1].Problem = "unreachable" }, issue.Warning, []string{"datastore: 1 of 3 etcd voters are unreachable: etcd loses quorum if another voter fails"}},
		"no quorum": {func(e *observe.Evidence) {
			etcd(e)
			e.Datastore.Members[1].Problem, e.Datastore.Members[2].Problem, e.Datastore.Err = "unreachable", "unreachable", "timeout"
		}, issue.Problem, []string{"datastore: etcd lost quorum: 2 of 3 voters are unreachable", "KELP_CLUSTER_RESET=true"}},
		"no leader": {func(e *observe.Evidence) {
			e.Datastore = observe.Datastore{Kind: config.DatastoreEtcd, NoLeader: true, Err: "timeout"}
			e.Servers = []observe.Connection{{Node: "b", Err: "i/o timeout"}, {Node: "c", Silent: true}}
		}, issue.Problem, []string{"datastore: the datastore does not respond", "2 of 3 servers do not respond, so etcd has no quorum here: b: i/o timeout; c accepts connections, but does not respond", "permanently lost"}},
		"no leader, reachable servers": {func(e *observe.Evidence) {
			e.Datastore = observe.Datastore{Kind: config.DatastoreEtcd, NoLeader: true, Err: "timeout"}
			e.Servers = []observe.Connection{{Node: "b"}, {Node: "c"}}
		}, issue.Problem, []string{"datastore: the datastore does not respond", "etcd has no leader here, although 2 of 2 other servers respond", "2380/tcp"}},
		"no leader of a single member": {func(e *observe.Evidence) {
			e.Datastore = observe.Datastore{Kind: config.DatastoreEtcd, NoLeader: true, Err: "timed out", Fsync: 4 * time.Second}
		}, issue.Problem, []string{"datastore: the datastore does not respond", "the disk is slow", "timed out"}},
		"full disk": {func(e *observe.Evidence) {
			e.Datastore.Err = "timeout"
			e.Host = []issue.Issue{{Level: issue.Problem, Subject: "datastore directory", Text: "the disk of /db is full", Next: []string{"free some space"}}}
		}, issue.Problem, []string{"datastore: the datastore does not respond", "the disk of /db is full", "free some space"}},
		"two voters":    {func(e *observe.Evidence) { etcd(e); e.Datastore.Members = e.Datastore.Members[:2] }, issue.Warning, []string{"datastore: etcd has 2 voters", "join a third server"}},
		"quota reached": {func(e *observe.Evidence) { etcd(e); e.Datastore.Alarms = []string{"NOSPACE"} }, issue.Problem, []string{"datastore: etcd raised the alarm NOSPACE", "quota"}},
		"large":         {func(e *observe.Evidence) { e.Datastore.Size = 3 << 30 }, issue.Warning, []string{"datastore: the database is large: 3.0 GiB"}},
	} {
		f.check(t, name)
	}
}

func TestControllers(t *testing.T) {
	t.Parallel()
	lease := func(holder string, age time.Duration) coordinationv1.Lease {
		at := metav1.NewMicroTime(noon.Add(-age))
		return coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: objects.LeaderLease}, Spec: coordinationv1.LeaseSpec{HolderIdentity: &holder, RenewTime: &at, LeaseDurationSeconds: ptr.To(int32(15))}}
	}
	for name, f := range map[string]fault{
		"on this server":    {func(*observe.Evidence) {}, issue.Good, []string{"controllers: controller-manager and scheduler run on this server"}},
		"on another server": {func(e *observe.Evidence) { e.Cluster.Leases = []coordinationv1.Lease{lease("b", time.Second)} }, issue.Good, []string{"controllers:", "run on b"}},
		"missing role": {func(e *observe.Evidence) {
			e.Cluster.Denied = map[string][]string{"system:kube-controller-manager": {"list deployments"}}
		}, issue.Problem, []string{"controllers: kube-controller-manager is not allowed to list deployments", "system:kube-controller-manager was changed or deleted", "systemctl restart kelp"}},
		"lease that is not renewed": {func(e *observe.Evidence) { e.Cluster.Leases = []coordinationv1.Lease{lease("b", time.Minute)} }, issue.Problem, []string{"controllers: b has not renewed the leader lease for 60s", "on b: kelp doctor"}},
		"lease without holder":      {func(e *observe.Evidence) { e.Cluster.Leases = []coordinationv1.Lease{lease("", time.Second)} }, issue.Problem, []string{"controllers: no server holds the leader lease"}},
		"deployment that is not processed": {func(e *observe.Evidence) {
			e.Cluster.Deployments[0].Generation, e.Cluster.Deployments[0].CreationTimestamp = 2, ago(time.Hour)
		}, issue.Problem, []string{"controllers: deployment kube-system/coredns was changed 60m ago, and no controller has processed the change", "does not process its queue"}},
		"deployment that was just changed": {func(e *observe.Evidence) {
			d := &e.Cluster.Deployments[0]
			d.Generation, d.CreationTimestamp = 2, ago(time.Hour)
			d.ManagedFields = []metav1.ManagedFieldsEntry{{Time: ptr.To(ago(time.Second))}}
		}, issue.Good, []string{"controllers:"}},
	} {
		f.check(t, name)
	}
}

func TestFailedRequestsAreNotReportedAsGood(t *testing.T) {
	t.Parallel()
	for subject, lists := range map[string][]string{issue.SubjectControllers: {"permissions", "leases", "deployments"}, issue.SubjectPods: {"pods"}} {
		for _, list := range lists {
			e := healthy()
			e.Cluster.Errs = map[string]string{list: "context deadline exceeded"}
			for _, a := range Diagnose(e).Findings {
				if a.Subject == subject {
					t.Errorf("without %s it reports %+v", list, a)
				}
			}
		}
	}
}
