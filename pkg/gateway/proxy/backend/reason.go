package backend

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"syscall"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// ReasonOf classifies the error of a request or a connection to a backend.
func ReasonOf(err error) routing.Reason {
	switch {
	case errors.Is(err, ErrNoEndpoint):
		return routing.NoEndpoint
	case errors.Is(err, syscall.ECONNREFUSED):
		return routing.BackendRefused
	case errors.As(err, new(*net.DNSError)):
		return routing.BackendName
	case errors.As(err, new(*tls.CertificateVerificationError)), errors.As(err, new(tls.RecordHeaderError)):
		return routing.BackendTLSFailed
	case errors.As(err, new(dialError)):
		return routing.BackendUnreachable
	case os.IsTimeout(err):
		return routing.BackendTimeout
	}
	return routing.BackendBroken
}
