package kubelet

import (
	"context"
	"fmt"
	"net/http"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/kubernetes/cmd/kubelet/app"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
	upstream "k8s.io/kubernetes/pkg/kubelet"
	kubeletserver "k8s.io/kubernetes/pkg/kubelet/server"

	"github.com/kelp-project/kelp/pkg/pki"
)

// withoutUserCertificates ignores the client certificates of users, because a node does not know which of them are
// revoked. They can send a token, which the API server checks.
type withoutUserCertificates struct{ kubeletserver.AuthInterface }

// AuthenticateRequest implements authenticator.Request.
func (a withoutUserCertificates) AuthenticateRequest(r *http.Request) (*authenticator.Response, bool, error) {
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 && !pki.IsComponent(r.TLS.PeerCertificates[0].Subject.CommonName) {
		r = r.WithContext(r.Context()) // a copy
		r.TLS = nil
	}
	return a.AuthInterface.AuthenticateRequest(r)
}

// authenticateClients sets what upstream would build for the kubelet's port, without the certificates of users.
func authenticateClients(ctx context.Context, server *options.KubeletServer, deps *upstream.Dependencies) error {
	auth, reloadCA, err := app.BuildAuth(types.NodeName(server.HostnameOverride), deps.KubeClient, server.KubeletConfiguration)
	if err != nil {
		return fmt.Errorf("prepare authentication of the kubelet's clients: %w", err)
	}
	reloadCA(ctx.Done())
	deps.Auth = withoutUserCertificates{auth}
	return nil
}
