package refusals

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/controlplane/denials"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// deniedAccount has the denials of a ServiceAccount in one workload. Many workloads share the account default.
type deniedAccount struct {
	attempts
	account  metav1.ObjectMeta
	workload string // empty for a token that belongs to no pod
	// requests has a request for each description.
	requests map[string]denials.Request
}

func checkDenials(e observe.Evidence) (list []issue.Issue) {
	if len(e.Refusals.Denials) == 0 {
		return nil
	}
	pods := map[string]*corev1.Pod{}
	for i := range e.Cluster.Pods {
		pods[string(e.Cluster.Pods[i].UID)] = &e.Cluster.Pods[i]
	}
	namespaces := namespaceLabels(e)
	accounts := map[string]*deniedAccount{}
	for _, d := range e.Refusals.Denials {
		_, namespaceExists := namespaces[d.AccountNamespace]
		var client *corev1.Pod
		workload := ""
		if d.PodUID != "" {
			client = pods[d.PodUID]
			if client == nil || client.Namespace != d.AccountNamespace { // its successor may have another account
				continue
			}
			workload = e.OwnerOf(client).String()
		}
		if !namespaceExists {
			continue
		}
		key := d.AccountNamespace + "/" + d.Account + " " + workload
		if accounts[key] == nil {
			account := metav1.ObjectMeta{Namespace: d.AccountNamespace, Name: d.Account}
			accounts[key] = &deniedAccount{account: account, workload: workload, requests: map[string]denials.Request{}}
		}
		what := describeRequest(d.Request)
		accounts[key].add(what, d.Count, client, false) // nothing declares which permissions a program needs
		accounts[key].requests[what] = d.Request
	}
	for _, key := range slices.Sorted(maps.Keys(accounts)) {
		if notable := accounts[key].notable(); len(notable) > 0 {
			list = append(list, accounts[key].note(notable))
		}
	}
	return list
}

// describeRequest quotes unusual words, because the client has chosen them.
func describeRequest(r denials.Request) string {
	action := printable.ShellWord(r.Verb) + " " + printable.ShellWord(r.Resource)
	if r.Namespace == "" {
		return action + " at the cluster scope"
	}
	return action + " in the namespace " + printable.ShellWord(r.Namespace)
}

// note suggests no command that grants the permission. A tenant could otherwise make the doctor propose any
// permission to the administrator.
func (a *deniedAccount) note(notable []string) issue.Issue {
	client := "ServiceAccount " + a.account.Namespace + "/" + a.account.Name
	if a.workload != "" {
		client += " of " + a.workload
	}
	f := issue.Issue{
		Level:   issue.Note,
		Subject: issue.SubjectPods,
		Text:    fmt.Sprintf("%s is not allowed to %s", client, a.describe(notable)),
	}
	binding := "a RoleBinding in the namespace of the request"
	if a.requests[notable[0]].Namespace == "" {
		binding = "a ClusterRoleBinding"
	}
	f.Next = []string{
		"if it needs that permission, check the rules of its role, and that " + binding + " has the name and the namespace of this ServiceAccount in its subjects",
		suggest.Kubectl(&a.account, "auth", "can-i", "--list", "--as=system:serviceaccount:"+a.account.Namespace+":"+a.account.Name),
	}
	return f.Shows(a.shown(notable)...)
}
