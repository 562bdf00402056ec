package doctor

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
)

// clearings remove what a source has read. The other lists only explain.
var clearings = map[string]func(*objects.Cluster){
	"nodes":                  func(c *objects.Cluster) { c.Nodes = nil },
	"snapshots":              func(c *objects.Cluster) { c.Snapshots = nil },
	"upgrades":               func(c *objects.Cluster) { c.Upgrades = nil },
	"leases":                 func(c *objects.Cluster) { c.Leases = nil },
	"pods":                   func(c *objects.Cluster) { c.Pods = nil },
	"events":                 func(c *objects.Cluster) { c.Events = nil },
	"persistentvolumeclaims": func(c *objects.Cluster) { c.Claims = nil },
	"persistentvolumes":      func(c *objects.Cluster) { c.Volumes = nil },
	"storageclasses":         func(c *objects.Cluster) { c.Classes = nil },
	"replicasets":            func(c *objects.Cluster) { c.ReplicaSets = nil },
	"deployments":            func(c *objects.Cluster) { c.Deployments = nil },
	"statefulsets":           func(c *objects.Cluster) { c.StatefulSets = nil },
	"daemonsets":             func(c *objects.Cluster) { c.DaemonSets = nil },
	"jobs":                   func(c *objects.Cluster) { c.Jobs = nil },
	"cronjobs":               func(c *objects.Cluster) { c.CronJobs = nil },
	"ingresses":              func(c *objects.Cluster) { c.Ingresses = nil },
	"ingressclasses":         func(c *objects.Cluster) { c.IngressClasses = nil },
	"certificates":           func(c *objects.Cluster) { c.Certificates = nil },
	"routes":                 func(c *objects.Cluster) { c.Websites, c.Routes, c.TLSSecrets, c.CustomSlices = nil, nil, nil, nil },
	"backends":               func(c *objects.Cluster) { c.Services, c.LoadBalancers, c.DNS = nil, nil, nil },
	"networkpolicies":        func(c *objects.Cluster) { c.Policies = nil },
	"namespaces":             func(c *objects.Cluster) { c.Namespaces, c.GatewayNamespace = nil, nil },
	"webhooks":               func(c *objects.Cluster) { c.Webhooks = nil },
	"apiservices":            func(c *objects.Cluster) { c.APIServices = nil },
	"permissions":            func(c *objects.Cluster) { c.Denied = nil },
	"endpointslices":         func(c *objects.Cluster) { c.DNSSlices = nil },
}

// failures returns for each source that can fail what its failure does to the evidence.
func failures() map[observe.Source]func(*observe.Evidence) {
	const err = "timeout"
	all := map[observe.Source]func(*observe.Evidence){
		"machines":   func(e *observe.Evidence) { e.Machines = observe.Machines{Err: err} },
		"datastore":  func(e *observe.Evidence) { e.Datastore = observe.Datastore{Err: err} },
		"volumes":    func(e *observe.Evidence) { e.Volumes = observe.Volumes{Err: err} },
		"images":     func(e *observe.Evidence) { e.Images = observe.Images{Err: err} },
		"conditions": func(e *observe.Evidence) { e.UnreadyErr = err },
		"traffic":    func(e *observe.Evidence) { e.Traffic = observe.Traffic{Asked: 1, Silent: 1, Err: err} },
	}
	for _, list := range slices.Concat(objects.MachineLists, objects.WorkloadLists, objects.ServedLists, objects.ControlLists) {
		all[observe.Source(list.Name)] = func(e *observe.Evidence) {
			e.Cluster.Errs = map[string]string{list.Name: err}
			if clearings[list.Name] != nil {
				clearings[list.Name](&e.Cluster)
			}
		}
	}
	return all
}

// It compares with the judgement of whole evidence, so it also finds a source that a check has not declared.
func TestUnreadSourceMakesNothingReadyAndEndsNoAlert(t *testing.T) {
	t.Parallel()
	examples := slices.Concat(faultsOfApplications, faultsOfCluster)
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 2))
		whole := healthy()
		if int(seed) < len(examples) {
			examples[seed].change(&whole)
		} else {
			whole = randomState(r)
			faultsOfCluster[r.IntN(len(faultsOfCluster))].change(&whole)
		}
		whole.Cluster.Errs = nil
		before := surveyOf(whole)
		for source, fail := range failures() {
			e := whole
			fail(&e)
			for _, mistake := range mistakesWithout(source, before, surveyOf(e)) {
				t.Fatalf("seed %d, without %s: %s", seed, source, mistake)
			}
		}
	}
}

func mistakesWithout(source observe.Source, before, after survey) (list []string) {
	if after.Verdicts.Concerns() == "" {
		list = append(list, "all is well")
	}
	for _, p := range before.Problems {
		stays := slices.ContainsFunc(after.Problems, func(now health.Problem) bool { return now.Code == p.Code && now.Object == p.Object })
		if !stays && after.mayEnd(p.Code, p.Object) && p.Code != issue.CheckFailed {
			list = append(list, fmt.Sprint("the alert ", p.Code, " of ", p.Object, " ends"))
		}
	}
	mayNotBeReady := map[objects.Name]bool{}
	for _, v := range before.Verdicts {
		mayNotBeReady[v.Object()] = v.State == issue.Failing
	}
	for _, c := range checks.All {
		for _, f := range c.Issues(after.Evidence) {
			if slices.Contains(c.Needs, source) && f.State != "" {
				mayNotBeReady[f.About] = true
			}
		}
	}
	for _, v := range after.Verdicts {
		if v.State == issue.Ready && mayNotBeReady[v.Object()] {
			list = append(list, v.Object().String()+" is ready")
		}
	}
	return list
}

func TestOnlyAdviceNeedsTheSourcesOfTheDoctor(t *testing.T) {
	t.Parallel()
	for i, c := range checks.All {
		if len(c.Needs) == 0 || !observe.ForDoctor.Has(c.Needs...) || !c.IsAdvice() && !observe.ForStatus.Has(c.Needs...) {
			t.Errorf("check %d needs %v", i, c.Needs)
		}
	}
}

func TestWorkloadIsNotHiddenByASimilarName(t *testing.T) {
	t.Parallel()
	e := healthy()
	addJob(&e, "web", time.Minute, "Failed", "")
	about := corev1.ObjectReference{Kind: "StatefulSet", Namespace: "shop", Name: "web-admin"}
	e.Cluster.Events = []corev1.Event{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}, InvolvedObject: about, Reason: "FailedCreate", LastTimestamp: ago(0)}}
	if text := printed(t, Diagnose(e)); !strings.Contains(text, "Job shop/web has failed") || !strings.Contains(text, "web-admin cannot create pods") {
		t.Error(text)
	}
}
