package sites

import "github.com/kelp-project/kelp/pkg/gateway/routing"

// meanings explains the reasons for which the gateway answers in place of an application.
var meanings = map[routing.Reason]string{
	routing.AuthFailed:         "the authentication service of the site does not work",
	routing.BackendBroken:      "the application closed the connection, or expects another protocol, such as HTTPS or gRPC",
	routing.BackendName:        "the external name of the Service does not resolve",
	routing.BackendRefused:     "nothing listened on the port of the backend",
	routing.BackendTimeout:     "the application did not respond within the time limit of the site",
	routing.BackendTLSFailed:   "it connects with TLS, but the application has none, or an untrusted certificate",
	routing.BackendUnreachable: "a NetworkPolicy, a firewall or a machine that is down kept it from connecting",
	routing.Loop:               "an external name leads back to the gateway",
	routing.AddressDenied:      "the site does not allow the client's address",
	routing.BodyTooLarge:       "the body exceeds the size limit of the site",
	routing.CertificateDenied:  "the client has no certificate that the site accepts",
	routing.RateLimited:        "the client exceeds a rate limit of the site",
}

// describeReason returns a reason as the gateway logs it, with its meaning.
func describeReason(r routing.Reason) string {
	if meanings[r] == "" {
		return string(r)
	}
	return string(r) + " (" + meanings[r] + ")"
}
