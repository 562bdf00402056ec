package helm

import (
	"context"
	"fmt"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/metadata"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
)

// Statuses of a release, as in helm list.
const (
	deployed   = "deployed"
	failed     = "failed"
	superseded = "superseded"
)

// state is the newest revision of a release. It is empty if there is no release.
type state struct {
	revision int
	status   string
	inputs   string // hash of what it was installed from, empty if kelp did not install it
	action   release.Action
}

// installed returns the state of a release, from the labels of its Secrets. They can have a megabyte
// each, and are not read.
func installed(ctx context.Context, client metadata.Interface, namespace, name string) (newest state, err error) {
	list, err := client.Resource(secretsResource).Namespace(namespace).List(ctx, metav1.ListOptions{LabelSelector: "owner=helm,name=" + name})
	if err != nil {
		return state{}, fmt.Errorf("list revisions of release %s: %w", name, err)
	}
	for _, o := range list.Items {
		if n, err := strconv.Atoi(o.Labels["version"]); err == nil && n > newest.revision {
			newest = state{revision: n, status: o.Labels["status"], inputs: o.Labels[release.InputsLabel], action: release.ActionOf(n, o.Labels)}
		}
	}
	return newest, nil
}

// step is what to do with a HelmChart.
type step string

const (
	nothing step = ""
	apply   step = "apply" // install, upgrade or recover the release
	stay    step = "stay"  // the release failed, and must stay like that until something changes
)

// decide returns what to do with a release.
func decide(s state, inputs, policy string) step {
	switch {
	case s.inputs != inputs:
		return apply
	case s.status == deployed:
		return nothing
	case s.status == failed && policy == abort:
		return stay
	}
	return apply // it failed or was interrupted
}
