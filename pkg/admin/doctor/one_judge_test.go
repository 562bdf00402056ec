package doctor

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/golden"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// example is a fault with the code of its alert, which is empty if it has none.
type example struct {
	name   string
	alert  health.Code
	change func(*observe.Evidence)
}

// faultsOfCluster are found by checks that are about no site, workload or backup.
var faultsOfCluster = []example{
	{"a webhook has no pods", issue.ClusterProblem, func(e *observe.Evidence) { setWebhooks(e, webhook("all.guard.test", 0, "*/*")) }},
	{"a policy rejects heartbeats", issue.ClusterProblem, func(e *observe.Evidence) {
		e.Writes = []observe.Write{{What: observe.Heartbeats, Err: "ValidatingAdmissionPolicy 'labels' denied request", Rejected: true}}
	}},
	{"the scheduler has lost its role", issue.ClusterProblem, func(e *observe.Evidence) {
		e.Cluster.Denied = map[string][]string{"system:kube-scheduler": {"list pods"}}
	}},
	{"no server renews the leader lease", issue.ClusterProblem, func(e *observe.Evidence) {
		spec := coordinationv1.LeaseSpec{HolderIdentity: new("main"), RenewTime: &metav1.MicroTime{Time: noon.Add(-time.Hour)}, LeaseDurationSeconds: new(int32(15))}
		e.Cluster.Leases = []coordinationv1.Lease{{ObjectMeta: metav1.ObjectMeta{Name: objects.LeaderLease}, Spec: spec}}
	}},
	{"the Service of the cluster DNS was deleted", issue.ClusterProblem, func(e *observe.Evidence) {
		e.DNS.Err = "i/o timeout"
		e.Cluster.DNS = nil
	}},
	{"a tunnel is interrupted", issue.ClusterProblem, func(e *observe.Evidence) { e.Cluster.Tunnels["main"] = "no tunnel" }},
	{"a firewall drops the packets of pods", issue.ClusterProblem, func(e *observe.Evidence) {
		e.Connections = []observe.Connection{{Node: "far", Address: "10.0.0.2:10250"}, {Node: "far", Address: "10.42.1.0:10250", PodNetwork: true, Err: "i/o timeout"}}
	}},
	{"two machines have a floating address", issue.ClusterProblem, func(e *observe.Evidence) {
		a := floating.Status{Claimants: []string{"main", "far"}}
		a.Address = netip.MustParseAddr("10.0.0.100")
		a.Node = "main"
		e.Floating = []floating.Status{a}
	}},
	{"the directory of a volume is missing", issue.ClusterProblem, loseVolume},
	{"an imported image is lost", issue.ClusterProblem, func(e *observe.Evidence) {
		image := imagestore.Status{Missing: []imagestore.Absence{{Server: "main"}}}
		image.Name = "shop:1"
		e.Images.List = []imagestore.Status{image}
	}},
	{"the disk of volumes is read-only", "", func(e *observe.Evidence) {
		disk := volumedir.Inventory{Dir: "/data/storage", ReadOnly: true, Volumes: []volumedir.Volume{{State: volumedir.Present}}}
		e.Storage = append(e.Storage, observe.Storage{Node: "far", Inventory: disk})
	}},
	{"etcd has reached its quota", "", func(e *observe.Evidence) { e.Datastore.Alarms = []string{"NOSPACE"} }},
	{"the members of etcd differ", issue.ClusterProblem, func(e *observe.Evidence) { e.Datastore.Alarms = []string{"CORRUPT"} }},
	{"a kubelet is newer than the server", "", func(e *observe.Evidence) { e.Cluster.Nodes[0].Status.NodeInfo.KubeletVersion = "v1.38.0+kelp1" }},
	{"a check of the machine fails", "", func(e *observe.Evidence) {
		e.Host = []issue.Issue{issue.NewProblem("cgroups", "the controller memory is missing", "", "enable it, and reboot")}
	}},
}

// loseVolume adds a PersistentVolume whose directory is missing.
func loseVolume(e *observe.Evidence) {
	pv := corev1.PersistentVolume{Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound}}
	pv.Spec.Local = &corev1.LocalVolumeSource{}
	pv.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "shop", Name: "db"}
	volumedir.Place(&pv, "main", "/data/storage/pvc-01234567-89ab-cdef-0123-456789abcdef_shop_db")
	e.Cluster.Volumes = []corev1.PersistentVolume{pv}
	e.Storage = append(e.Storage, observe.Storage{Node: "main", Inventory: volumedir.Inventory{Dir: "/data/storage"}})
}

// doctorsObservations change only what the status does not observe.
var doctorsObservations = []func(*observe.Evidence){
	func(e *observe.Evidence) { e.Unit.Restarts = "9" },
	func(e *observe.Evidence) {
		e.Servers = []observe.Connection{{Node: "far", Address: "10.0.0.2:6443", Err: "i/o timeout"}}
	},
	func(e *observe.Evidence) { e.Datastore.Reads = []time.Duration{3 * time.Second} },
	func(e *observe.Evidence) { e.Datastore.Fsync = time.Second },
	func(e *observe.Evidence) { e.Datastore.NoLeader = true },
	func(e *observe.Evidence) { e.DNS.OutsideErr = "i/o timeout" },
	func(e *observe.Evidence) { e.DNS.Silent = []string{"10.0.0.53"} },
}

// addGitea adds an application with one pod at git.example.com.
func addGitea(e *observe.Evidence) application {
	a := addApplication(e, "gitea", 1)
	e.Cluster.Websites[len(e.Cluster.Websites)-1].Hosts = []objects.Host{{Name: "git.example.com"}}
	a.service().Spec.Ports[0].TargetPort.IntVal = 80
	return a
}

// recoverFromCrashes makes a pod ready again, 20 seconds after its fourth crash.
func (a application) recoverFromCrashes(i int) {
	s := &a.pod(i).Status.ContainerStatuses[0]
	s.RestartCount = 4
	s.State.Running = &corev1.ContainerStateRunning{StartedAt: ago(20 * time.Second)}
	s.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: 1, StartedAt: ago(time.Minute), FinishedAt: ago(50 * time.Second)}
}

var faultsOfApplications = []example{
	{"the pod of a site crashes", issue.SiteDown, func(e *observe.Evidence) { addGitea(e).crash(0) }},
	{"the pod of a site runs out of memory", issue.WorkloadDown, func(e *observe.Evidence) {
		a := addGitea(e)
		a.crash(0)
		a.pod(0).Status.ContainerStatuses[0].LastTerminationState.Terminated.Reason = "OOMKilled"
	}},
	{"the image of a site does not exist", issue.WorkloadDown, func(e *observe.Evidence) {
		addGitea(e).stop(0, waitingPod("", "ErrImagePull", "not found").Status)
	}},
	{"the pod of a site lacks a key of a Secret", issue.WorkloadDown, func(e *observe.Evidence) {
		a := addGitea(e)
		a.stop(0, waitingPod("", "CreateContainerConfigError", "couldn't find key pasword in Secret shop/db").Status)
		key := &corev1.SecretKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: "db"}, Key: "pasword"}
		a.pod(0).Spec.Containers[0].Env = []corev1.EnvVar{{ValueFrom: &corev1.EnvVarSource{SecretKeyRef: key}}}
		readKeys(e)
	}},
	{"a site has the wrong port", issue.SiteDown, func(e *observe.Evidence) {
		to := addGitea(e).endpoints()[0]
		e.Traffic.Refused[to] = true
	}},
	{"one of the two backends of a site with two names crashes", issue.SiteDown, func(e *observe.Evidence) {
		addGitea(e)
		api := addApplication(e, "api", 1)
		api.crash(0)
		site := &e.Cluster.Websites[0]
		site.Hosts = append(site.Hosts, objects.Host{Name: "code.example.com"})
		site.Backends = append(site.Backends, e.Cluster.Websites[1].Backends...)
		api.removeSite()
	}},
	{"a site answers with 500", issue.SiteDown, func(e *observe.Evidence) { addGitea(e).answer(allFail) }},
	{"a site has recovered from crashes", "", func(e *observe.Evidence) { addGitea(e).recoverFromCrashes(0) }},
	{"a rollout is stuck", issue.RolloutStuck, func(e *observe.Evidence) {
		a := addApplication(e, "web", 2)
		a.rollOut()
		a.crash(0)
	}},
	{"a broker listens on localhost", issue.ServiceDown, func(e *observe.Evidence) { addBroker(e).removeSite() }},
	{"claims ask for a missing class", issue.WorkloadDown, func(e *observe.Evidence) {
		addPendingApp(e, "db", "db")
		addPendingApp(e, "files", "files")
	}},
	{"a Job has failed", issue.JobFailed, func(e *observe.Evidence) {
		addJob(e, "dump", time.Minute, "Failed", "")
		e.Cluster.Jobs[0].Status.Conditions[0].Reason = "BackoffLimitExceeded"
		e.Cluster.Jobs[0].Status.Conditions[0].Message = "Job has reached the specified backoff limit"
	}},
	{"a workload writes outside its volumes", "", reports(health.Problem{
		Code: health.VolumeEphemeral, Object: "shop/gitea", Remedy: "mount a claim there",
		Cause: `shop/gitea writes to "/etc/gitea", which is not on a volume and will be lost at its next restart`,
	})},
}

func TestStatusIsNeverWellWhileDoctorFindsProblem(t *testing.T) {
	t.Parallel()
	well := 0
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 1))
		e := healthy()
		if r.IntN(2) == 0 {
			e = randomState(r)
		}
		for range r.IntN(3) {
			faultsOfCluster[r.IntN(len(faultsOfCluster))].change(&e)
		}
		concerns := judge.Of(e).Verdicts.Concerns()
		for range r.IntN(3) {
			doctorsObservations[r.IntN(len(doctorsObservations))](&e)
		}
		report := Diagnose(e)
		if concerns == "" {
			well++
		}
		if concerns == "" && report.Count(issue.Problem) > 0 {
			t.Fatalf("seed %d: the status has no concerns, but the doctor says:\n%s", seed, printed(t, report))
		}
		if concerns == "" && report.Concerns != "" {
			t.Fatalf("seed %d: the status says %q, and the doctor %q", seed, concerns, report.Concerns)
		}
	}
	if well < 100 || well > 1900 {
		t.Errorf("%d of the states were well", well)
	}
}

func TestFailedCheckOfHostIsAWarningOfItsMachine(t *testing.T) {
	t.Parallel()
	e := healthy()
	stale := health.Problem{Code: issue.MachineProblem, Object: "other software", Severity: health.Warning}
	e.Machines.List = []observe.Machine{{Name: "main", Server: true, Report: observe.Report{Problems: []health.Problem{stale}}}}
	checkSurveyed(t, surveyOf(e).Reported["main"], "machine-problem other software warning")

	e.Host = []issue.Issue{issue.NewProblem("cgroups", "the controller memory is missing", "")}
	checkSurveyed(t, surveyOf(e).Reported["main"], "machine-problem cgroups warning")
	if got := Diagnose(e).Summary(); got != "1 problem" {
		t.Errorf("the doctor finds %s", got)
	}
	e.Server = false
	if judge.Of(e).Verdicts.Concerns() == "" {
		t.Error("the status of an agent misses it")
	}
}

func TestProblemsOfClusterAlertAsWarnings(t *testing.T) {
	t.Parallel()
	for _, c := range faultsOfCluster {
		e := healthy()
		c.change(&e)
		if Diagnose(e).Count(issue.Problem) == 0 || judge.Of(e).Verdicts.Concerns() == "" {
			t.Errorf("%s: the doctor or the status misses it", c.name)
		}
		e.Status = nil // as for the alerts
		alerts := surveyOf(e).Problems
		isOneWarning := len(alerts) == 1 && alerts[0].Code == c.alert && alerts[0].Severity == health.Warning
		if isOneWarning != (c.alert != "") || len(alerts) > 1 {
			t.Errorf("%s: got the alerts %+v", c.name, alerts)
		}
	}
}

func TestEffectsOfLostNodeGetNoAlertOfTheirOwn(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Cluster.Nodes = append(e.Cluster.Nodes, readyNode("far"))
	e.Cluster.Nodes[1].Status.Conditions[0].Status = corev1.ConditionUnknown
	e.Connections = []observe.Connection{{Node: "far", Address: "10.0.0.2:10250", Err: "i/o timeout"}}
	checkSurveyed(t, surveyOf(e).Problems, "node-lost far error")
}

func TestRecoveredWorkloadIsNeitherDownNorTrusted(t *testing.T) {
	t.Parallel()
	e := healthy()
	addGitea(&e).recoverFromCrashes(0)
	checkSurveyed(t, surveyOf(e).Problems)
	list := judge.Of(e).Verdicts.Of(issue.Workload)
	v := list[slices.IndexFunc(list, func(v issue.Verdict) bool { return v.Name == "gitea" })]
	if v.State != issue.Degraded { // the gate of upgrades relies on each workload that is ready
		t.Errorf("the workload is %s", v.State)
	}
}

func TestStuckRolloutNeedsAttentionOnce(t *testing.T) {
	t.Parallel()
	e := healthy()
	a := addApplication(&e, "web", 2)
	a.rollOut()
	a.crash(0)
	isRepeated := func() bool {
		return slices.ContainsFunc(judge.Of(e).Verdicts, func(v issue.Verdict) bool { return v.Kind == issue.KindApplications && v.Redundant })
	}
	if !isRepeated() || judge.Of(e).Verdicts.Concerns() != "needs attention: 1 problem in applications" {
		t.Errorf("got %+v", judge.Of(e).Verdicts)
	}
	e.Cluster.ChartConfigs = []apis.HelmChartConfig{{}}
	if isRepeated() {
		t.Error("the rollout hides another problem")
	}
}

// The golden file lets a reviewer read in one place what users get for common faults.
func TestMessagesForCommonFaults(t *testing.T) {
	t.Parallel()
	var text bytes.Buffer
	for _, c := range slices.Concat(faultsOfApplications, faultsOfCluster) {
		e := healthy()
		c.change(&e)
		survey := surveyOf(e)
		if c.alert != "" && !survey.Has(c.alert) {
			t.Errorf("%s: there is no alert %s", c.name, c.alert)
		}
		fmt.Fprintf(&text, "# %s\n\nstatus: %s\n", c.name, judge.Of(e).Verdicts.Conclusion())
		for _, p := range slices.Concat(survey.Problems, survey.Reported["main"]) {
			fmt.Fprintf(&text, "alert:  %s %s %s: %s\n", p.Severity, p.Code, p.Object, p.Cause)
		}
		r := Diagnose(e)
		r.Findings = slices.DeleteFunc(r.Findings, func(f issue.Issue) bool { return f.Level == issue.Good })
		table, _, _ := strings.Cut(printed(t, r), noon.Format(time.RFC3339))
		text.WriteString("\n" + table)
	}
	golden.Check(t, "messages.golden", text.Bytes())
}
