package objects

import (
	"context"
	"path"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// required are a few permissions from the roles of control plane users. A user that has them has
// the role.
var required = map[string][]authorizationv1.ResourceAttributes{
	"system:kube-controller-manager": {
		{Verb: "list", Group: "apps", Resource: "deployments"},
		{Verb: "create", Resource: "serviceaccounts", Subresource: "token"},
	},
	"system:kube-scheduler": {
		{Verb: "list", Resource: "pods"},
		{Verb: "create", Resource: "pods", Subresource: "binding"},
	},
}

// denied returns the required permissions that are missing, by user.
func (c Client) denied(ctx context.Context) (map[string][]string, error) {
	missing := map[string][]string{}
	for user, list := range required {
		for _, access := range list {
			review, err := c.Kube.AuthorizationV1().SubjectAccessReviews().Create(ctx, &authorizationv1.SubjectAccessReview{
				Spec: authorizationv1.SubjectAccessReviewSpec{User: user, Groups: []string{"system:authenticated"}, ResourceAttributes: &access},
			}, metav1.CreateOptions{})
			if err != nil {
				return nil, err
			}
			if !review.Status.Allowed {
				missing[user] = append(missing[user], access.Verb+" "+path.Join(access.Resource, access.Subresource))
			}
		}
	}
	return missing, nil
}
