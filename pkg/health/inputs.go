package health

import "github.com/kelp-project/kelp/pkg/internal/hint"

// Rejected returns the problem of an input that kelp or a component cannot use, or nil if err is nil.
// The place is a path or the name of an object, and err must name it, too.
func Rejected(place string, err error) error {
	if err == nil {
		return nil
	}
	return Problem{Code: InputRejected, Object: place, Cause: err.Error(), Remedy: hint.Of(err), err: err}
}

// Ignored returns the problem of an input that has no effect. The place is a path or the name of an
// object. The remedy can be empty.
func Ignored(place, reason, remedy string) error {
	return Problem{Code: InputIgnored, Object: place, Cause: place + " is ignored: " + reason, Remedy: remedy}
}
