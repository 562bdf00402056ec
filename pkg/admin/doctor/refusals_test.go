package doctor

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/controlplane/denials"
	"github.com/kelp-project/kelp/pkg/node/networkpolicy/rejections"
)

// refusing is a cluster with the pods web-0 (10.42.0.10), db-0 (10.42.0.11) and CoreDNS (10.42.0.12).
type refusing struct {
	*observe.Evidence
	t       *testing.T
	web, db application
}

func newRefusing(t *testing.T) refusing {
	e := new(healthy())
	x := refusing{Evidence: e, t: t, web: addApplication(e, "web", 1), db: addApplication(e, "db", 1)}
	e.Config.Network.ClusterCIDRs = []netip.Prefix{netip.MustParsePrefix("10.42.0.0/16")}
	e.Cluster.Services[1].Spec.Ports[0].TargetPort = intstr.FromInt32(5432)
	e.Cluster.Namespaces = decoded[[]corev1.Namespace](t, "[{metadata: {name: shop}}, {metadata: {name: kube-system, labels: {kubernetes.io/metadata.name: kube-system}}}]")
	dns := readyPod("kube-system", "coredns-a", "ReplicaSet", "coredns")
	dns.Labels = map[string]string{"k8s-app": "kube-dns"}
	e.Cluster.Pods = append(e.Cluster.Pods, dns)
	return x
}

func (x refusing) policy(spec string) {
	x.Cluster.Policies = decoded[[]networkingv1.NetworkPolicy](x.t, "[{metadata: {namespace: shop, name: p}, spec: "+spec+"}]")
}

func (x refusing) reject(direction, client, target string) *rejections.Rejection {
	r := rejections.Rejection{Direction: direction, Namespace: "shop", Protocol: corev1.ProtocolTCP, Count: 9, Age: time.Minute}
	r.Client = netip.MustParseAddr(client)
	r.Target = netip.MustParseAddrPort(target)
	if r.Target.Port() == 53 {
		r.Protocol = corev1.ProtocolUDP
	}
	x.Refusals.Rejections = map[string][]rejections.Rejection{"main": {r}}
	return &x.Refusals.Rejections["main"][0]
}

// closeDatabase lets a policy reject the connections from web to db.
func (x refusing) closeDatabase() *rejections.Rejection {
	x.policy("{podSelector: {matchLabels: {app: db}}}")
	return x.reject("ingress", "10.42.0.10", "10.42.0.11:5432")
}

func (x refusing) nameDatabase() { x.web.pod(0).Spec.Containers[0].Args = []string{"--store=db:80"} }

func (x refusing) deny() *denials.Denial {
	request := denials.Request{AccountNamespace: "shop", Account: "default", PodUID: "web-0", Verb: "list", Resource: "pods"}
	x.Refusals.Denials = []denials.Denial{{Request: request, Count: 9}}
	return &x.Refusals.Denials[0]
}

// diagnose returns the level and the line of each finding about a refusal.
func (x refusing) diagnose() string {
	for ip, p := range map[string]*corev1.Pod{"10.42.0.10": x.web.pod(0), "10.42.0.11": x.db.pod(0), "10.42.0.12": &x.Cluster.Pods[len(x.Cluster.Pods)-1]} {
		p.UID = types.UID(p.Name)
		p.Status.PodIPs = []corev1.PodIP{{IP: ip}}
		p.Status.StartTime = &p.CreationTimestamp
	}
	var lines []string
	for _, f := range Diagnose(*x.Evidence).Findings {
		if strings.Contains(f.Line(), "NetworkPolic") || strings.Contains(f.Line(), "ServiceAccount") {
			lines = append(lines, string(f.Level)+": "+f.Line()+" → "+strings.Join(f.Next, "; "))
		}
	}
	return strings.Join(lines, "\n")
}

func TestRefusalsAreNotesOrCauses(t *testing.T) {
	t.Parallel()
	const (
		toDatabase = "NetworkPolicy shop/p rejects connections from Deployment shop/web to port 5432/tcp of Deployment shop/db"
		denied     = "ServiceAccount shop/default of Deployment shop/web is not allowed to list pods at the cluster scope"
	)
	egress := func(rule, target string) func(refusing) {
		return func(x refusing) {
			x.policy("{policyTypes: [Egress], egress: [" + rule + "]}")
			x.reject("egress", "10.42.0.10", target)
		}
	}
	ingress := func(rule, client string) func(refusing) {
		return func(x refusing) {
			x.policy("{ingress: [" + rule + "]}")
			x.reject("ingress", client, "10.42.0.11:5432")
		}
	}
	for name, c := range map[string]struct {
		change func(refusing)
		level  issue.Level // empty if nothing is reported
		want   string
	}{
		"a working client":                  {func(x refusing) { x.closeDatabase() }, issue.Note, toDatabase + " (at least 9 attempts): no ingress rule"},
		"a single attempt":                  {func(x refusing) { x.closeDatabase().Count = 1 }, "", ""},
		"a crashing client":                 {func(x refusing) { x.closeDatabase().Count = 1; x.nameDatabase(); x.web.crash(0) }, issue.Problem, toDatabase},
		"a client that does not name it":    {func(x refusing) { x.closeDatabase().Count = 1; x.web.crash(0) }, issue.Note, toDatabase},
		"a crash beside a blocked download": {func(x refusing) { egress("", "192.0.2.1:443")(x); x.nameDatabase(); x.web.crash(0) }, issue.Note, "of 192.0.2.1"},
		"a crash without DNS":               {func(x refusing) { egress("", "10.42.0.12:53")(x); x.nameDatabase(); x.web.crash(0) }, issue.Problem, "the cluster DNS"},
		"a crashing target":                 {func(x refusing) { x.closeDatabase(); x.db.crash(0) }, issue.Note, toDatabase},
		"a target that is not ready":        {func(x refusing) { x.closeDatabase(); waitForPeers(x.db) }, issue.Note, toDatabase},
		"a client of another namespace":     {func(x refusing) { x.closeDatabase().Client = netip.MustParseAddr("10.42.0.12"); waitForPeers(x.db) }, issue.Note, "from ReplicaSet kube-system/coredns"},
		"a reused address":                  {func(x refusing) { x.closeDatabase(); x.web.pod(0).CreationTimestamp = ago(time.Second) }, "", ""},
		"a pod of another node":             {func(x refusing) { x.closeDatabase(); x.db.pod(0).Spec.NodeName = "other" }, "", ""},
		"the port of the Service":           {ingress("{ports: [{port: 80}]}", "10.42.0.10"), issue.Note, "allows the port 80 of Service db, but policies need the port of the pod, which is 5432"},
		"another port":                      {ingress("{ports: [{port: 81}]}", "10.42.0.10"), issue.Note, "allow only other ports"},
		"a corrected policy":                {ingress("{ports: [{port: 5432}]}", "10.42.0.10"), "", ""},
		"a check by a node":                 {ingress("", "10.0.0.9"), "", ""},
		"a client outside":                  {ingress("{from: [{ipBlock: {cidr: 198.51.100.0/24}}]}", "192.0.2.1"), issue.Note, "from 192.0.2.1"},
		"an admitted client outside":        {ingress("{from: [{ipBlock: {cidr: 192.0.2.0/24}}]}", "192.0.2.1"), "", ""},
		"DNS only over TCP":                 {egress("{ports: [{port: 53}]}", "10.42.0.12:53"), issue.Note, "add this rule to spec.egress"},
		"DNS by its Service":                {egress("{to: [{ipBlock: {cidr: 10.43.0.10/32}}]}", "10.42.0.12:53"), issue.Note, "to the cluster DNS on port 53/udp"},
		"DNS is allowed":                    {egress("{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}}]}", "10.42.0.12:53"), "", ""},
		"a target outside":                  {egress("{to: [{namespaceSelector: {}}]}, {ports: [{port: https}]}", "192.0.2.1:443"), issue.Note, "port 443/tcp of 192.0.2.1"},
		"a Service without endpoints":       {egress("", "10.43.0.77:5432"), "", ""},
		"a node with an error":              {func(x refusing) { x.Refusals.Errs = map[string]string{"main": "nft failed"} }, issue.Unknown, "nft failed"},

		"a denied account":         {func(x refusing) { x.deny() }, issue.Note, denied},
		"a single denial":          {func(x refusing) { x.deny().Count = 1 }, "", ""},
		"a denied pod crashes":     {func(x refusing) { x.deny(); x.web.crash(0) }, issue.Note, denied},
		"another pod crashes":      {func(x refusing) { x.deny(); x.db.crash(0) }, issue.Note, denied},
		"a deleted pod":            {func(x refusing) { x.deny().PodUID = "gone" }, "", ""},
		"a pod of another tenant":  {func(x refusing) { x.deny().AccountNamespace = "kube-system" }, "", ""},
		"a token without a pod":    {func(x refusing) { x.deny().PodUID = "" }, issue.Note, "shop/default is not allowed"},
		"a sentence as a resource": {func(x refusing) { x.deny().Resource = "a. Run b" }, issue.Note, "list 'a. Run b' at"},
	} {
		x := newRefusing(t)
		c.change(x)
		got := x.diagnose()
		level, _, _ := strings.Cut(got, ":")
		if level != string(c.level) || !strings.Contains(got, c.want) || strings.Contains(got, "\n") {
			t.Errorf("%s: want one %q with %q, got:\n%s", name, c.level, c.want, got)
		}
	}
}

func TestRejectionThatAReadyPodSurvivesIsNoCause(t *testing.T) {
	t.Parallel()
	x := newRefusing(t)
	ofSibling := *x.closeDatabase()
	x.nameDatabase()
	sibling := x.web.pod(0).DeepCopy()
	sibling.Name = "web-1"
	sibling.Status.PodIPs = []corev1.PodIP{{IP: "10.42.0.13"}}
	sibling.Status.StartTime = &sibling.CreationTimestamp
	ofSibling.Client = netip.MustParseAddr("10.42.0.13")
	x.Refusals.Rejections["main"] = append(x.Refusals.Rejections["main"], ofSibling)
	x.Cluster.Pods = slices.Insert(x.Cluster.Pods, len(x.Cluster.Pods)-1, *sibling)
	x.web.crash(0)
	if got := x.diagnose(); !strings.HasPrefix(got, "note") || strings.Contains(got, "problem:") {
		t.Errorf("want only notes, got:\n%s", got)
	}
}

func TestFailurePointsToARefusalThatProvesNothing(t *testing.T) {
	t.Parallel()
	x := newRefusing(t)
	x.deny()
	x.web.crash(0)
	x.diagnose()
	if text := printed(t, Diagnose(*x.Evidence)); !strings.Contains(text, "see also the notes about Deployment shop/web") {
		t.Errorf("the crash does not point to the note:\n%s", text)
	}
}

// waitForPeers makes a pod one that has been running for an hour without being ready.
func waitForPeers(a application) {
	a.stop(0, corev1.PodStatus{
		Phase:             corev1.PodRunning,
		Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: ago(time.Hour)}},
		ContainerStatuses: []corev1.ContainerStatus{{Name: "c", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: ago(time.Hour)}}}},
	})
}
