package peer

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// maxProblem is how much of an error response is read, in bytes.
const maxProblem = 64 << 10

// The kinds of errors, for errors.Is.
var (
	// ErrUnreachable reports a request without a complete response. It may have had its effect.
	ErrUnreachable = errors.New("node is unreachable")
	// ErrUnsupported reports a path or method that the peer's version does not have.
	ErrUnsupported = errors.New("not supported by the version of kelp on the node: upgrade it")
	// ErrNotFound reports that the peer knows the path, but not the object.
	ErrNotFound = errors.New("not found")

	errTooLong = errors.New("response is too large")
)

// noResponse is ErrUnreachable with the text of its cause.
type noResponse struct{ error }

// Unwrap returns the kind and the cause.
func (e noResponse) Unwrap() []error { return []error{ErrUnreachable, e.error} }

// StatusError is a response with an error status.
type StatusError struct {
	Status int
	Body   []byte
	reason string
	kind   error
}

// Error returns the peer's reason as one printable line.
func (e *StatusError) Error() string { return e.reason }

// Unwrap returns ErrUnsupported, ErrNotFound or nil.
func (e *StatusError) Unwrap() error { return e.kind }

// statusError reads an error in plain text, or in the JSON of the join API or of Kubernetes.
func statusError(res *http.Response) *StatusError {
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxProblem)) // the status is sufficient
	var problem struct{ Error, Message string }
	isJSON := json.Unmarshal(body, &problem) == nil
	reason := printable.Line(cmp.Or(problem.Error, problem.Message, string(body)))
	e := &StatusError{Status: res.StatusCode, Body: body, reason: cmp.Or(printable.Shorten(reason, 4<<10), res.Status)}

	// Handlers say in plain text what is missing. Other responses come from a router.
	fromRouter := isJSON || reason == "404 page not found"
	switch {
	case e.Status == http.StatusMethodNotAllowed, e.Status == http.StatusNotFound && fromRouter:
		e.kind, e.reason = ErrUnsupported, ErrUnsupported.Error()
	case e.Status == http.StatusNotFound:
		e.kind = ErrNotFound
	}
	return e
}
