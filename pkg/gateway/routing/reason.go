package routing

import "time"

// Reason says why the gateway has answered a request with an error of its own. It is a label of
// metrics, so its text never changes.
type Reason string

// The reasons. docs/reference/gateway.md describes them.
const (
	AuthFailed         Reason = "auth-service-failed"
	BackendBroken      Reason = "backend-broken"
	BackendName        Reason = "backend-name"
	BackendRefused     Reason = "backend-refused"
	BackendTimeout     Reason = "backend-timeout"
	BackendTLSFailed   Reason = "backend-tls"
	BackendUnreachable Reason = "backend-unreachable"
	InvalidRoute       Reason = "invalid-route"
	Loop               Reason = "loop"
	NoEndpoint         Reason = "no-endpoint"

	AddressDenied     Reason = "address-denied"
	BadRequest        Reason = "bad-request"
	BodyTooLarge      Reason = "body-too-large"
	CertificateDenied Reason = "certificate-denied"
	ClientClosed      Reason = "client-closed"
	FixedResponse     Reason = "fixed-response"
	LoginDenied       Reason = "login-denied"
	Misdirected       Reason = "misdirected"
	NoRoute           Reason = "no-route"
	RateLimited       Reason = "rate-limited"
)

// IsFault reports whether the site is at fault, and not the request.
func (r Reason) IsFault() bool {
	switch r {
	case AuthFailed, BackendBroken, BackendName, BackendRefused, BackendTimeout, BackendTLSFailed, BackendUnreachable, InvalidRoute, Loop, NoEndpoint:
		return true
	}
	return false
}

const (
	// ErrorsPath is where the ManagementPort serves RecentErrors as JSON.
	ErrorsPath = "/errors"
	// ErrorWindow is how long an error is recent.
	ErrorWindow = 10 * time.Minute
)

// RecentErrors counts errors by route, such as Ingress/shop/web, and by reason.
type RecentErrors map[string]map[Reason]int
