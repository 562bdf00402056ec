package admission

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

const (
	// webhookStart is how long the pods of a new webhook may take to start.
	webhookStart = time.Minute
	// aggregatedStart is the same for the pods of an aggregated API, after the start of a slow machine.
	aggregatedStart = 3 * time.Minute
)

// Check reports webhooks, admission policies and aggregated APIs that block requests.
func Check(e observe.Evidence) []issue.Issue {
	var list []issue.Issue
	var unreachable issue.Groups
	reported := map[string]bool{} // names of webhooks
	for _, w := range e.Writes {
		f, webhook := checkWrite(e, w)
		if f.Text != "" && !reported[webhook] {
			list = append(list, f)
		}
		reported[webhook] = webhook != ""
	}
	for _, w := range e.Cluster.Webhooks {
		isNew := e.Now.Sub(w.Configuration.CreationTimestamp.Time) <= webhookStart
		fault := webhookFault(e, w)
		if fault == "" || isNew || reported[w.Name] {
			continue
		}
		reported[w.Name] = true
		f := issue.NewProblem(issue.SubjectAdmission, fmt.Sprintf("webhook %s blocks writes of %s", w.Name, w.Scope()), fault, webhookNext(w)...)
		if w.Optional {
			f.Level = issue.Note
			f.Text = "webhook " + w.Name + " does not work, so the API server accepts writes without it"
		}
		f.About.Name = w.Name
		unreachable.Add(fault, f)
	}
	list = append(list, unreachable.Issues()...)
	for _, o := range e.Cluster.APIServices {
		list = append(list, checkAggregated(e, o)...)
	}
	return list
}

// webhookName matches the name of a webhook in errors of the API server.
var webhookName = regexp.MustCompile(`webhook "([^"]+)"`)

// checkWrite reports why a write that the cluster depends on fails. It returns the name of the
// webhook that blocks it, if it is one.
func checkWrite(e observe.Evidence, w observe.Write) (f issue.Issue, webhook string) {
	called := strings.Contains(w.Err, "failed calling webhook")
	timedOut := strings.Contains(w.Err, "allotted timeout") || strings.Contains(w.Err, "deadline exceeded")
	late := timedOut && !slowReads(e)
	podIsRejected := w.What == observe.NewPods && !called && !late
	if w.Err == "" || strings.Contains(w.Err, "does not support dry run") || podIsRejected {
		return issue.Issue{}, "" // a policy may reject this pod
	}
	text := fmt.Sprintf("the API server rejects %s", w.What)
	if m := webhookName.FindStringSubmatch(w.Err); m != nil {
		i := slices.IndexFunc(e.Cluster.Webhooks, func(w objects.Webhook) bool { return w.Name == m[1] })
		if i < 0 {
			return issue.NewProblem(issue.SubjectAdmission, text, w.Err, "kelp kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations"), m[1]
		}
		hook := e.Cluster.Webhooks[i]
		cause := w.Err
		if called {
			cause = cmp.Or(webhookFault(e, hook), cause)
		}
		return issue.NewProblem(issue.SubjectAdmission, fmt.Sprintf("webhook %s blocks writes of %s: %s", hook.Name, hook.Scope(), text), cause, webhookNext(hook)...), hook.Name
	}
	if w.Rejected {
		return issue.NewProblem(issue.SubjectAdmission, text, w.Err, "kelp kubectl get validatingadmissionpolicybindings,resourcequotas -A"), ""
	}
	operation := admissionv1.Update
	if w.What == observe.NewPods {
		operation = admissionv1.Create
	}
	var candidates []objects.Webhook
	for _, hook := range e.Cluster.Webhooks {
		if late && hook.Matches(operation, w.Group, w.Resource) {
			candidates = append(candidates, hook)
		}
	}
	switch len(candidates) {
	case 0: // other findings say whether the API server is slow
		return issue.Issue{}, ""
	case 1:
		hook := candidates[0]
		return issue.NewProblem(issue.SubjectAdmission, fmt.Sprintf("webhook %s delays or blocks writes of %s", hook.Name, hook.Scope()), fmt.Sprintf("the API server sends it %s, which take more than %s", w.What, observe.WriteTimeout), webhookNext(hook)...), hook.Name
	}
	var names, next []string
	for _, hook := range candidates {
		names = append(names, hook.Name)
		next = append(next, webhookNext(hook)[0])
	}
	return issue.NewProblem(issue.SubjectAdmission, fmt.Sprintf("%s take more than %s", w.What, observe.WriteTimeout), "the API server waits for one of the webhooks "+strings.Join(names, ", "), next...), ""
}

// slowReads reports whether requests that no webhook receives are slow, too. Then the webhooks are
// not the reason for slow writes.
func slowReads(e observe.Evidence) bool {
	return max(e.API.Latency, observe.Slowest(e.Datastore.Reads)) > observe.SlowAPI
}

// webhookFault returns why the API server cannot reach the Service of a webhook, or "".
func webhookFault(e observe.Evidence, w objects.Webhook) string {
	if w.Service == nil || e.Lacks("webhooks") {
		return ""
	}
	fault := fmt.Sprintf("Service %s/%s has no ready endpoints", w.Service.Namespace, w.Service.Name)
	breaks := references.Follow(&e.Cluster, references.OfWebhook(w))
	switch {
	case len(breaks) > 0:
		fault = breaks[0].Fault
	case w.Endpoints > 0:
		return ""
	}
	policy := "Fail"
	if w.Optional {
		policy = "Ignore"
	}
	return fmt.Sprintf("%s, and the %s %s calls it with the failurePolicy %s", fault, w.Kind, w.Configuration.Name, policy)
}

// webhookNext returns how to repair or remove a webhook.
func webhookNext(w objects.Webhook) []string {
	remove := suggest.Deleting("if you do not need the webhook, or it blocks its own repair, delete its configuration, which turns its checks off", suggest.Command("kelp", "kubectl", "delete", strings.ToLower(w.Kind), w.Configuration.Name))
	if w.Service == nil {
		return []string{suggest.Command("kelp", "kubectl", "describe", strings.ToLower(w.Kind), w.Configuration.Name), remove}
	}
	return []string{suggest.Command("kelp", "kubectl", "-n", w.Service.Namespace, "get", "pods,endpointslices"), remove}
}

// WriteError returns why the API server rejects a write that the cluster depends on, or "".
func WriteError(e observe.Evidence, what string) string {
	for _, w := range e.Writes {
		if f, _ := checkWrite(e, w); w.What == what && f.Text != "" {
			return w.Err
		}
	}
	return ""
}

// checkAggregated reports an aggregated API that is unavailable.
func checkAggregated(e observe.Evidence, o unstructured.Unstructured) []issue.Issue {
	conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
	for _, item := range conditions {
		c, _ := item.(map[string]any)
		if c["type"] != "Available" || c["status"] != "False" {
			continue
		}
		text, _ := c["lastTransitionTime"].(string)
		since, err := time.Parse(time.RFC3339, text)
		if err != nil || e.Now.Sub(since) < aggregatedStart {
			continue
		}
		message, _ := c["message"].(string)
		remove := "if it is not needed, delete its registration"
		if o.GetName() == "v1beta1.metrics.k8s.io" {
			message += "; metrics-server needs the CA of kubelets, which is in the ConfigMap kube-system/kubelet-serving-ca"
			if !e.Config.Disabled("metrics-server") {
				remove = "to let kelp serve this API again within a minute, delete its registration"
			}
		}
		return []issue.Issue{issue.NewProblem(issue.SubjectAPIServices, fmt.Sprintf("the aggregated API %s has been unavailable for %s: requests to it fail, and namespaces cannot be deleted", o.GetName(), duration.HumanDuration(e.Now.Sub(since))), message,
			suggest.Command("kelp", "kubectl", "-n", objects.Field(o, "spec", "service", "namespace"), "get", "pods,endpointslices"),
			suggest.Deleting(remove, suggest.Command("kelp", "kubectl", "delete", "apiservice", o.GetName())))}
	}
	return nil
}
