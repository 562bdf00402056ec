package manifests

import (
	"errors"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// longCause is the length from which the invalid value is omitted. It can be a whole pod
	// template.
	longCause = 150
	// maxReason is the maximum length of the reason why an object was rejected.
	maxReason = 400
)

// brief returns an error of the API server in one short line: the fields and what is wrong with
// them.
func brief(err error) string {
	var status apierrors.APIStatus
	if !errors.As(err, &status) || status.Status().Details == nil || len(status.Status().Details.Causes) == 0 {
		return firstLine(err.Error())
	}
	var causes []string
	for _, cause := range status.Status().Details.Causes {
		text := withoutValue(cause.Message)
		if cause.Field != "" && cause.Field != "<nil>" {
			text = cause.Field + ": " + text
		}
		if !slices.Contains(causes, text) {
			causes = append(causes, text)
		}
	}
	return firstLine(strings.Join(causes, "; "))
}

// withoutValue removes a long value from the message of a field error, which has the form
//
//	Invalid value: {"metadata":…}: field is immutable
func withoutValue(message string) string {
	kind, rest, found := strings.Cut(message, ": ")
	switch {
	case !found:
		return firstLine(message)
	case kind == "Forbidden": // has no value, but sometimes a difference on further lines
		return firstLine(rest)
	case len(message) <= longCause:
		return firstLine(message)
	}
	end := -1
	for _, closing := range []string{"}: ", "]: ", `": `} {
		end = max(end, strings.LastIndex(rest, closing))
	}
	if end < 0 {
		return firstLine(message)
	}
	return firstLine(rest[end+len("}: "):])
}

// firstLine returns the first line of a text without a rejected value, shortened to maxReason.
func firstLine(text string) string {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "\n")
	return printable.Shorten(printable.RedactValue(text), maxReason)
}
