package containers

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// compareInputs reports variables and files that differ from their source, or that the pod does not declare.
func (c container) compareInputs() (list []difference) {
	var sources []string
	variables, files := map[string][]string{}, map[string][]string{}
	for _, o := range c.files.Outdated {
		source := o.Kind + " " + o.Source
		if !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
		if o.Variable != "" {
			variables[source] = append(variables[source], o.Variable)
		} else {
			files[source] = append(files[source], o.File)
		}
	}
	for _, source := range sources {
		list = append(list, c.describeOutdated(source, variables[source], files[source]))
	}
	if links := c.files.QuotedLinks; len(links) > 0 {
		const format = "the log of container %s quotes %s, which Kubernetes has set to the URL of a Service with that name"
		list = append(list, difference{
			topic:     "links",
			fault:     fmt.Sprintf(format, c.spec.Name, issue.FirstNames(links)),
			relevance: possible,
			advice:    []string{"if the application expects a number there, set enableServiceLinks: false in the pod"},
		})
	}
	return list
}

func (c container) describeOutdated(source string, variables, files []string) difference {
	var parts []string
	if len(variables) > 0 {
		parts = append(parts, "in its variables ("+issue.FirstNames(variables)+")")
	}
	if len(files) > 0 {
		parts = append(parts, "in its files with a subPath ("+issue.FirstNames(files)+")")
	}
	d := difference{topic: "outdated " + source, relevance: possible}
	d.fault = fmt.Sprintf("%s has changed since container %s started, and Kubernetes does not update the values %s", source, c.spec.Name, strings.Join(parts, " and "))
	w := c.OwnerOf(c.pod)
	if w.Kind == "Job" || w.Kind == "CronJob" { // its next pod gets the new values
		return d
	}
	d.headline = "runs with an old version of " + source
	if strings.HasPrefix(source, "Secret ") {
		d.advice = []string{"if this is the password of a database, also change it there: most images set it only in an empty volume"}
	}
	restart := "to use the new values, re-create the pod"
	switch {
	case c.awaitsDeletion(w):
		restart = "to use the new values, delete the pod, which its " + w.Kind + " then re-creates; rollout restart would not replace it"
	case slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet"}, w.Kind):
		restart = "to use the new values: " + suggest.Kubectl(c.pod, "rollout", "restart", strings.ToLower(w.Kind)+"/"+w.Name)
	}
	d.advice = append(d.advice, restart)
	return d
}

// awaitsDeletion reports whether the controller of the pod would not replace it after a change of its template.
func (c container) awaitsDeletion(w objects.Name) bool {
	for i := range c.Cluster.StatefulSets {
		o := &c.Cluster.StatefulSets[i]
		if w.Kind == "StatefulSet" && o.Namespace == w.Namespace && o.Name == w.Name {
			isBlocked := o.Spec.PodManagementPolicy != appsv1.ParallelPodManagement && !podutil.IsPodReady(c.pod)
			return isBlocked || o.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType
		}
	}
	for i := range c.Cluster.DaemonSets {
		o := &c.Cluster.DaemonSets[i]
		if w.Kind == "DaemonSet" && o.Namespace == w.Namespace && o.Name == w.Name {
			return o.Spec.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType
		}
	}
	return false
}
