package external

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/apis/apiserver"
	"k8s.io/apiserver/pkg/util/webhook"
	"k8s.io/client-go/kubernetes/scheme"
)

// probeName is the token and the user in the requests of kelp, so that they can be recognized in the log
// of a webhook.
const probeName = "kelp-health-check"

// Bodies of requests, with a verb for the version. These fields are the same in v1 and v1beta1.
const (
	tokenReview  = `{"apiVersion": "authentication.k8s.io/%s", "kind": "TokenReview", "metadata": {}, "spec": {"token": "` + probeName + `"}}`
	accessReview = `{"apiVersion": "authorization.k8s.io/%s", "kind": "SubjectAccessReview", "metadata": {}, ` +
		`"spec": {"user": "` + probeName + `", "nonResourceAttributes": {"path": "/healthz", "verb": "get"}}}`
	noEvents = `{"apiVersion": "%s", "kind": "EventList", "metadata": {}, "items": []}`
)

// Statuses with which a working webhook may reject the content of kelp's request. They do not show that
// the requests of the API server fail.
var (
	rejectsContent = []int{http.StatusBadRequest, http.StatusUnprocessableEntity}
	// Many webhooks for authentication respond to an unknown token with one of these.
	rejectsToken = slices.Concat(rejectsContent, []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusInternalServerError})
)

// webhookProbe describes how to check a webhook.
type webhookProbe struct {
	role       string // such as "audit webhook"
	effect     string
	kubeconfig string
	timeout    time.Duration // 0 for upstream's default
	body       string
	review     bool  // the webhook must respond with a JSON object
	tolerated  []int // statuses
}

// AuthenticationWebhook returns the webhook that reviews tokens. The version is that of TokenReview,
// such as v1. Dial can be nil.
func AuthenticationWebhook(kubeconfig, version string, dial utilnet.DialFunc) (Service, error) {
	return webhookProbe{
		role:       "authentication webhook",
		effect:     "its users may be unable to log in",
		kubeconfig: kubeconfig,
		body:       fmt.Sprintf(tokenReview, version),
		review:     true,
		tolerated:  rejectsToken,
	}.service(dial)
}

// AuthorizationWebhook returns the webhook of an authorizer. Dial can be nil.
func AuthorizationWebhook(name string, c *apiserver.WebhookConfiguration, dial utilnet.DialFunc) (Service, error) {
	if c.ConnectionInfo.KubeConfigFile == nil {
		return Service{}, fmt.Errorf("authorization webhook %q has no kubeConfigFile", name)
	}
	effect := "only the other authorizers decide about requests"
	if c.FailurePolicy == apiserver.FailurePolicyDeny {
		effect = "the requests that reach this authorizer are denied"
	}
	return webhookProbe{
		role:       fmt.Sprintf("authorization webhook %q", name),
		effect:     effect,
		kubeconfig: *c.ConnectionInfo.KubeConfigFile,
		timeout:    c.Timeout.Duration,
		body:       fmt.Sprintf(accessReview, c.SubjectAccessReviewVersion),
		review:     true,
		tolerated:  rejectsContent,
	}.service(dial)
}

// AuditWebhook returns the webhook that receives audit events of an API version, such as
// audit.k8s.io/v1. Dial can be nil.
func AuditWebhook(kubeconfig, apiVersion string, dial utilnet.DialFunc) (Service, error) {
	return webhookProbe{
		role:       "audit webhook",
		effect:     "audit events may be lost",
		kubeconfig: kubeconfig,
		body:       fmt.Sprintf(noEvents, apiVersion),
		tolerated:  rejectsContent,
	}.service(dial)
}

// service creates the client in the same way as the API server.
func (p webhookProbe) service(dial utilnet.DialFunc) (Service, error) {
	config, err := webhook.LoadKubeconfig(p.kubeconfig, dial)
	if err != nil {
		return Service{}, fmt.Errorf("read kubeconfig of the %s: %w", p.role, err)
	}
	if p.timeout != 0 {
		config.Timeout = p.timeout
	}
	hook, err := webhook.NewGenericWebhook(scheme.Scheme, scheme.Codecs, config, nil, wait.Backoff{})
	if err != nil {
		return Service{}, fmt.Errorf("create client for the %s: %w", p.role, err)
	}
	address := hook.RestClient.Post().URL()
	return Service{
		name:   fmt.Sprintf("%s at %s://%s", p.role, address.Scheme, address.Host), // the path can contain a key
		effect: p.effect,
		remedy: "check the webhook, and its address, CA and credentials in " + p.kubeconfig + "; after a change of that file, restart kelp",
		probe:  func(ctx context.Context) error { return p.send(ctx, hook.RestClient.Client, address.String()) },
	}, nil
}

func (p webhookProbe) send(ctx context.Context, client *http.Client, address string) error {
	status, body, err := exchange(ctx, client, http.MethodPost, address, p.body)
	switch {
	case err != nil:
		return err
	case slices.Contains(p.tolerated, status):
		return nil
	case status > http.StatusPartialContent: // the highest status that client-go accepts
		return statusError(status)
	case p.review:
		return decode(body, &struct{}{})
	}
	return nil
}
