package doctor

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
)

// checkSilences reports annotations that should silence alerts, and do not.
func checkSilences(e Evidence) []Finding {
	var found groups
	check := func(kind string, o metav1.Object) {
		if err := objects.CheckSilence(o); err != nil {
			name := strings.TrimPrefix(o.GetNamespace()+"/"+o.GetName(), "/")
			found.add(err.Error(), warning(subjectCluster, fmt.Sprintf("%s %s has an annotation without effect", kind, name), err.Error()))
		}
	}
	c := e.Cluster
	for i := range c.Namespaces {
		check("namespace", &c.Namespaces[i])
	}
	for i := range c.Ingresses {
		check("Ingress", &c.Ingresses[i])
	}
	for _, w := range workloadsWithPods(c) {
		check(w.kind, w)
	}
	for i := range c.Jobs {
		check("Job", &c.Jobs[i])
	}
	for i := range c.CronJobs {
		check("CronJob", &c.CronJobs[i])
	}
	return found.findings()
}
