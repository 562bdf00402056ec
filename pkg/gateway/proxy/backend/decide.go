package backend

import (
	"crypto/tls"
	"errors"
	"net/http"
)

// outcome is the result of an attempt.
type outcome struct {
	connected  bool // the request may have reached the endpoint
	timeout    bool
	rejected   bool // the certificate of the endpoint is invalid, and that of others probably, too
	broken     bool // the connection failed before the response
	retried    bool // the response has a status that the rule retries
	replayable bool // the body can be sent again
	idempotent bool
	failures   int  // endpoints that failed before
	last       bool // the rule allows no more retries
	canceled   bool // by the client, or by the timeout of the whole request
}

// action is what happens after an attempt.
type action int

const (
	finish   action = iota // return the response or the error
	failOver               // try another endpoint at once
	retry                  // try again after a pause, as the rule defines
)

// A request that makes backends crash must not reach all of them.
const (
	maxUnreachable = 8
	maxBroken      = 2
)

// fail adds the error of an attempt.
func (o *outcome) fail(err error) {
	o.broken, o.connected = true, !errors.As(err, new(dialError))
	o.timeout = errors.Is(err, errTimeout)
	o.rejected = errors.As(err, new(*tls.CertificateVerificationError))
}

// decide returns what to do after an attempt. Without a definition in the rule, it tries another
// endpoint only if that cannot repeat an effect of the request.
func (o outcome) decide() action {
	switch {
	case o.canceled || o.rejected || !o.replayable || !o.broken && !o.retried:
		return finish
	case o.broken && !o.connected && o.failures < maxUnreachable, o.broken && !o.timeout && o.idempotent && o.last && o.failures < maxBroken:
		return failOver
	case !o.last:
		return retry
	}
	return finish
}

// idempotent reports whether a repeated request has the same effect as one.
func idempotent(method string) bool {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return true
	}
	return false
}
