package objects

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/node/podfiles"
)

// InspectPods asks a node to compare the files and variables of its containers with their pods.
type InspectPods func(ctx context.Context, node string) (map[types.UID]podfiles.Pod, error)

// PodInspector returns a function that works only on a server.
func (c Client) PodInspector(nodes []corev1.Node, port int) InspectPods {
	client, clientErr := c.nodesClient(nodes, port)
	return func(ctx context.Context, node string) (found map[types.UID]podfiles.Pod, err error) {
		if clientErr != nil {
			return nil, clientErr
		}
		text, err := client.Do(ctx, http.MethodGet, podfiles.ServerPath+url.PathEscape(node)+"/")
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal([]byte(text), &found); err != nil {
			return nil, fmt.Errorf("decode the response: %w", err)
		}
		return found, nil
	}
}

// MayReadLogs reports whether the user of the client may read the logs of all pods in a namespace.
func (c Client) MayReadLogs(ctx context.Context, namespace string) (bool, error) {
	access := authorizationv1.ResourceAttributes{Namespace: namespace, Verb: "get", Resource: "pods", Subresource: "log"}
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &access}}
	review, err := c.Kube.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
	if err != nil {
		return false, err
	}
	return review.Status.Allowed, nil
}
