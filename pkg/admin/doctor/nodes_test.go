package doctor

import (
	"net/netip"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/checks/network"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestNodes(t *testing.T) {
	t.Parallel()
	other := func(status corev1.ConditionStatus, message string, connections ...observe.Connection) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			n := readyNode("b")
			n.Status.Conditions[0] = corev1.NodeCondition{Type: corev1.NodeReady, Status: status, Message: message, LastTransitionTime: ago(5 * time.Minute)}
			e.Cluster.Nodes, e.Connections = append(e.Cluster.Nodes, n), connections
		}
	}
	pressed := func(kind corev1.NodeConditionType) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			n := &e.Cluster.Nodes[0]
			n.Status.Conditions = append(n.Status.Conditions, corev1.NodeCondition{Type: kind, Status: corev1.ConditionTrue, Message: "kubelet has it"})
		}
	}
	version := func(v string) func(*observe.Evidence) {
		return func(e *observe.Evidence) { e.Cluster.Nodes[0].Status.NodeInfo.KubeletVersion = v }
	}
	for name, f := range map[string]fault{
		"unreachable, kelp is down": {other(corev1.ConditionUnknown, "", observe.Connection{Node: "b", Address: "10.0.0.9:10250", Err: "connect: connection refused"}), issue.Problem, []string{"nodes: node b is not ready: no heartbeat from its kubelet for over 5m", "the machine is up, but kelp is not running on it", "on b: systemctl start kelp-agent;"}},
		"unreachable server": {func(e *observe.Evidence) {
			other(corev1.ConditionUnknown, "", observe.Connection{Node: "b", Address: "10.0.0.9:10250", Err: "connect: connection refused"})(e)
			e.Cluster.Nodes[len(e.Cluster.Nodes)-1].Labels = map[string]string{"node-role.kubernetes.io/control-plane": "true"}
		}, issue.Problem, []string{"nodes: node b", "on b: systemctl start kelp;"}},
		"unreachable, network down": {other(corev1.ConditionUnknown, "", observe.Connection{Node: "b", Address: "10.0.0.9:10250", Err: "i/o timeout"}), issue.Problem, []string{"nodes: node b is not ready", "the machine is down, or the network to 10.0.0.9:10250 is interrupted: i/o timeout", "ping 10.0.0.9"}},
		"unreachable, port open":    {other(corev1.ConditionUnknown, "", observe.Connection{Node: "b", Address: "10.0.0.9:10250"}), issue.Problem, []string{"nodes: node b", "the kubelet accepts connections but cannot update its status"}},
		"unreachable, not tested":   {other(corev1.ConditionUnknown, ""), issue.Problem, []string{"nodes: node b", "the machine is down, kelp is not running on it, or the network is interrupted"}},
		"unreachable, IPv6":         {other(corev1.ConditionUnknown, "", observe.Connection{Node: "b", Address: "[fd00::9]:10250", Err: "i/o timeout"}), issue.Problem, []string{"ping fd00::9"}},
		"unreachable, hangs":        {other(corev1.ConditionUnknown, "", observe.Connection{Node: "b", Address: "10.0.0.9:10250", Silent: true}), issue.Problem, []string{"nodes: node b", "the kubelet accepts connections but cannot update its status: its process does not respond"}},
		"unreachable, only the kubelet is down": {func(e *observe.Evidence) {
			other(corev1.ConditionUnknown, "", observe.Connection{Node: "b", Address: "10.0.0.9:10250", Err: "connect: connection refused"})(e)
			e.Servers = []observe.Connection{{Node: "b"}}
		}, issue.Problem, []string{"nodes: node b", "kelp is running on it, but its kubelet is not"}},
		"pod network not ready": {other(corev1.ConditionFalse, "container runtime network not ready: cni plugin not initialized"), issue.Problem, []string{"nodes: node b reports that it is not ready", "the pod network is not ready", "on b: journalctl -u kelp-agent -n 50"}},
		"server without its label": {func(e *observe.Evidence) {
			other(corev1.ConditionFalse, "container runtime network not ready")(e)
			e.Servers = []observe.Connection{{Node: "b"}}
		}, issue.Problem, []string{"nodes: node b", "on b: journalctl -u kelp -n 50"}},
		"no pod CIDR left": {func(e *observe.Evidence) {
			other(corev1.ConditionFalse, "container runtime network not ready: cni plugin not initialized")(e)
			e.Config.Network.ClusterCIDRs = []netip.Prefix{netip.MustParsePrefix("10.42.0.0/24")}
			e.Cluster.Nodes[0].Spec.PodCIDR = "10.42.0.0/24"
		}, issue.Problem, []string{"nodes: node b reports that it is not ready", "no pod CIDR", "--cluster-cidr"}},
		"no CNI plugin": {func(e *observe.Evidence) {
			other(corev1.ConditionFalse, "container runtime network not ready: cni plugin not initialized")(e)
			e.Config.Network.Backend = config.BackendNone
		}, issue.Problem, []string{"nodes: node b reports that it is not ready", "install a CNI plugin"}},
		"containerd down": {other(corev1.ConditionFalse, "container runtime is down"), issue.Problem, []string{"nodes: node b", "containerd does not respond: container runtime is down", "kelp crictl info"}},
		"this node": {func(e *observe.Evidence) {
			e.Cluster.Nodes[0].Status.Conditions[0] = corev1.NodeCondition{Type: corev1.NodeReady, Status: corev1.ConditionUnknown, LastTransitionTime: ago(time.Minute)}
			e.Status.Components[3] = supervisor.Status{Name: "kubelet", State: supervisor.Degraded, LastError: "healthz fails"}
		}, issue.Problem, []string{"nodes: node main is not ready", "kubelet is degraded: healthz fails", "grep kubelet"}},
		"new node":            {func(e *observe.Evidence) { e.Cluster.Nodes[0].Status.Conditions = nil }, issue.Problem, []string{"nodes: node main is not ready", "has not reported a status yet"}},
		"disk pressure":       {pressed(corev1.NodeDiskPressure), issue.Problem, []string{"nodes: node main has DiskPressure", "kubelet has it", "on main: df -h"}},
		"memory pressure":     {pressed(corev1.NodeMemoryPressure), issue.Problem, []string{"nodes: node main has MemoryPressure"}},
		"cordoned":            {func(e *observe.Evidence) { e.Cluster.Nodes[0].Spec.Unschedulable = true }, issue.Warning, []string{"nodes: node main is cordoned", "kelp kubectl uncordon main"}},
		"tunnel down":         {func(e *observe.Evidence) { e.Cluster.Tunnels["main"] = "no agent of that name is connected" }, issue.Problem, []string{"nodes: the API server cannot reach the kubelet of node main", "no agent of that name is connected", "tunnel"}},
		"too new":             {version("v1.38.0"), issue.Problem, []string{"nodes: node main runs v1.38.0, which is newer than this server (v1.37.2"}},
		"too old":             {version("v1.33.1"), issue.Problem, []string{"nodes: node main runs v1.33.1, which is too old"}},
		"old":                 {version("v1.34.1"), issue.Good, []string{"nodes: 1 of 1 nodes are ready"}},
		"development version": {version("v0.0.0-master"), issue.Problem, []string{"too old"}},
		"no version":          {version("dev"), issue.Good, []string{"nodes: 1 of 1 nodes are ready"}},
		"none":                {func(e *observe.Evidence) { e.Cluster.Nodes = nil }, issue.Problem, []string{"nodes: the cluster has no nodes"}},
	} {
		f.check(t, name)
	}
}

func TestNetworkAndDNS(t *testing.T) {
	t.Parallel()
	reach := func(list ...observe.Connection) func(*observe.Evidence) {
		return func(e *observe.Evidence) { e.Connections = list }
	}
	dns := func(change func(*observe.Evidence)) func(*observe.Evidence) {
		return func(e *observe.Evidence) { e.DNS.Err = "i/o timeout"; change(e) }
	}
	coredns := func(e *observe.Evidence) *appsv1.Deployment { return &e.Cluster.Deployments[0] }
	for name, f := range map[string]fault{
		"all reachable": {reach(observe.Connection{Node: "b", Address: "10.0.0.9:10250"}, observe.Connection{Node: "b", Address: "10.42.1.0:10250", PodNetwork: true, Err: "connection refused"}), issue.Good, []string{"network: 2 addresses"}},
		"node unreachable": {reach(observe.Connection{Node: "b", Address: "10.0.0.9:10250", Err: "i/o timeout"}, observe.Connection{Node: "b", Address: "10.42.1.0:10250", PodNetwork: true, Err: "i/o timeout"}), issue.Problem,
			[]string{"network: node b is unreachable at 10.0.0.9:10250", "10250/tcp"}},
		"node behind a firewall": {func(e *observe.Evidence) {
			e.Cluster.Tunnels["b"] = ""
			e.Connections = []observe.Connection{{Node: "b", Address: "10.0.0.9:10250", Err: "i/o timeout"}, {Node: "b", Address: "10.42.1.0:10250", PodNetwork: true}}
		}, issue.Warning, []string{"network: node b is unreachable at 10.0.0.9:10250; the API server reaches it through its tunnel"}},
		"pod network unreachable": {reach(observe.Connection{Node: "b", Address: "10.0.0.9:10250"}, observe.Connection{Node: "b", Address: "10.42.1.0:10250", PodNetwork: true, Err: "i/o timeout"}), issue.Problem,
			[]string{"network: the pod network of node b is unreachable at 10.42.1.0:10250", "are dropped: i/o timeout", "8472/udp"}},
		"DNS works":       {func(*observe.Evidence) {}, issue.Good, []string{"dns: 10.43.0.10 resolves kubernetes.default.svc.cluster.local"}},
		"slow DNS":        {func(e *observe.Evidence) { e.DNS.Latency = 3 * time.Second }, issue.Warning, []string{"dns: 10.43.0.10 took 3s"}},
		"scaled to 0":     {dns(func(e *observe.Evidence) { coredns(e).Spec.Replicas = ptr.To(int32(0)) }), issue.Problem, []string{"dns: 10.43.0.10 does not resolve kubernetes", "CoreDNS is scaled to 0", "scale deploy/coredns --replicas=1"}},
		"no pod is ready": {dns(func(e *observe.Evidence) { coredns(e).Status.AvailableReplicas = 0 }), issue.Problem, []string{"no pod of CoreDNS is ready", "logs deploy/coredns"}},
		"CoreDNS is new": {dns(func(e *observe.Evidence) {
			coredns(e).Status.Replicas, coredns(e).Status.AvailableReplicas = 1, 0
			coredns(e).CreationTimestamp = metav1.NewTime(e.Now.Add(-3 * time.Second))
		}), issue.Warning, []string{"dns: 10.43.0.10 does not resolve kubernetes", "CoreDNS is starting: it was deployed 3s ago"}},
		"no service":              {dns(func(e *observe.Evidence) { e.Cluster.DNS = nil }), issue.Problem, []string{"the Service kube-dns does not exist"}},
		"another address":         {dns(func(e *observe.Evidence) { e.Cluster.DNS.Spec.ClusterIPs = []string{"10.43.0.77"} }), issue.Problem, []string{"has the address 10.43.0.77, but pods use 10.43.0.10"}},
		"no endpoints":            {dns(func(e *observe.Evidence) { e.Cluster.DNSSlices = []discoveryv1.EndpointSlice{} }), issue.Problem, []string{"the Service kube-dns has no ready endpoints"}},
		"endpoints, not ready":    {dns(func(e *observe.Evidence) { e.Cluster.DNSSlices[0].Endpoints[0].Conditions.Ready = ptr.To(false) }), issue.Problem, []string{"has no ready endpoints"}},
		"on an agent":             {dns(func(e *observe.Evidence) { e.Server, e.Cluster.DNS, e.Cluster.Deployments = false, nil, nil }), issue.Problem, []string{"dns: 10.43.0.10 does not resolve", "an agent cannot read the state of CoreDNS: i/o timeout", "on a server: kelp doctor"}},
		"CoreDNS of another name": {dns(func(e *observe.Evidence) { e.Cluster.Deployments = nil }), issue.Problem, []string{"CoreDNS is ready", "get pods -l k8s-app=kube-dns"}},
		"packets are dropped":     {dns(func(*observe.Evidence) {}), issue.Problem, []string{"CoreDNS is ready, but its responses do not arrive: i/o timeout", "grep kube-proxy"}},
	} {
		f.check(t, name)
	}
	for name, change := range map[string]func(*observe.Evidence){
		"without DNS": func(e *observe.Evidence) { e.DNS = observe.DNS{} },
		"without the Service": func(e *observe.Evidence) {
			e.DNS.Err, e.Cluster.DNS, e.Cluster.Errs = "timeout", nil, map[string]string{"backends": "timeout"}
		},
	} {
		e := healthy()
		change(&e)
		if list := issue.Group(network.CheckDNS(e)); len(list) != 0 {
			t.Errorf("%s: %+v", name, list)
		}
	}
}

func TestManifestsAndSnapshots(t *testing.T) {
	t.Parallel()
	addon := addonObject("web", "", "Failed")
	addon.Spec.File, addon.Status.Message = "/m/web.yaml", "no kind Foo"
	for name, f := range map[string]fault{
		"manifest that was not applied": {func(e *observe.Evidence) { e.Cluster.Addons = append(e.Cluster.Addons, addon) }, issue.Problem, []string{"manifests: /m/web.yaml was not applied", "no kind Foo", "describe addon web"}},
		"unusable snapshot": {func(e *observe.Evidence) {
			e.Cluster.Snapshots = append(e.Cluster.Snapshots, snapshotObject("s0", "Failed", noon))
		}, issue.Warning, []string{"snapshots: snapshot s0 is unusable", "truncated", "on main: kelp snapshot delete s0.snapshot.zst"}},
		"failed snapshot": {func(e *observe.Evidence) {
			e.Status.Components = append(e.Status.Components, supervisor.Status{Name: "snapshot-schedule", State: supervisor.Degraded, LastError: "read-only file system"})
			e.Status.Problems = []health.Problem{{Code: health.SnapshotFailed, Component: "snapshot-schedule", Cause: "read-only file system"}}
		}, issue.Problem, []string{"snapshots: the last scheduled snapshot failed", "read-only file system", "df -h /var/lib/kelp/server/snapshots"}},
		"old snapshots": {func(e *observe.Evidence) {
			e.Cluster.Snapshots = []apis.Snapshot{snapshotObject("s0", "Good", noon.Add(-72*time.Hour))}
		}, issue.Warning, []string{"snapshots: the newest valid snapshot is 3d old", "kelp snapshot save"}},
		"weekly snapshots": {func(e *observe.Evidence) {
			e.Config.Snapshots.Schedule = "0 0 * * 0"
			e.Cluster.Snapshots = []apis.Snapshot{snapshotObject("s0", "Good", noon.Add(-72*time.Hour))}
		}, issue.Good, []string{"snapshots: the newest snapshot was created 3d ago"}},
		"none yet": {func(e *observe.Evidence) { e.Cluster.Snapshots = nil }, issue.Good, []string{"snapshots: the first snapshot is not due yet"}},
		"none":     {func(e *observe.Evidence) { e.Cluster.Snapshots = nil; e.Status.Started = noon.AddDate(0, -1, 0) }, issue.Warning, []string{"snapshots: there is no valid snapshot"}},
		"monthly snapshots": {func(e *observe.Evidence) {
			e.Cluster.Snapshots, e.Config.Snapshots.Schedule = nil, "0 0 1 * *"
			e.Status.Started = noon.Add(-72 * time.Hour)
		}, issue.Good, []string{"snapshots: the first snapshot is not due yet"}},
		"failed request": {func(e *observe.Evidence) { e.Cluster.Errs = map[string]string{"pods": "forbidden"} }, issue.Unknown, []string{"cluster: cannot list pods: forbidden"}},
	} {
		f.check(t, name)
	}
}
