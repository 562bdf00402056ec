package addons

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/internal/annotations"
)

// CheckAnnotations reports annotations and labels for kelp that have no effect.
func CheckAnnotations(e observe.Evidence) []issue.Issue {
	var found issue.Groups
	c := e.Cluster
	addIgnored(&found, "Namespace", c.Namespaces)
	addIgnored(&found, "Node", c.Nodes)
	addIgnored(&found, "Deployment", c.Deployments)
	addIgnored(&found, "StatefulSet", c.StatefulSets)
	addIgnored(&found, "DaemonSet", c.DaemonSets)
	addIgnored(&found, "CronJob", c.CronJobs)
	addIgnored(&found, "Job", c.Jobs)
	addIgnored(&found, "Pod", c.Pods)
	addIgnored(&found, "Service", c.Services)
	addIgnored(&found, "Ingress", c.Ingresses)
	addIgnored(&found, "IngressClass", c.IngressClasses)
	addIgnored(&found, "PersistentVolumeClaim", c.Claims)
	addIgnored(&found, "PersistentVolume", c.Volumes)
	return found.Issues()
}

// object is a pointer to an object of the API.
type object[T any] interface {
	*T
	metav1.Object
}

func addIgnored[T any, P object[T]](found *issue.Groups, kind string, list []T) {
	for i := range list {
		o := P(&list[i])
		for _, cause := range annotations.Ignored(kind, o) {
			name := objects.NameOf(kind, o)
			f := issue.NewWarning(issue.SubjectCluster, "kelp ignores a part of "+name.String(), cause, suggest.Describe(strings.ToLower(kind), o))
			f.About = name
			found.Add(cause, f)
		}
	}
}
