package gatewayapi

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// maxMessage limits the message of a condition, in bytes. The API server rejects a whole status with
// a message of more than 32,768 characters.
const maxMessage = 4000

// problem is the reason why something is not valid. The zero value means that it is valid.
type problem struct{ reason, message string }

func because[R ~string](reason R, format string, args ...any) problem {
	return problem{string(reason), fmt.Sprintf(format, args...)}
}

func (p problem) none() bool { return p == problem{} }

// condition returns a condition that is true if there is no problem. The reason is for that case.
func condition[T, R ~string](kind T, reason R, p problem) metav1.Condition {
	if !p.none() {
		return metav1.Condition{Type: string(kind), Status: metav1.ConditionFalse, Reason: p.reason, Message: p.message}
	}
	return metav1.Condition{Type: string(kind), Status: metav1.ConditionTrue, Reason: string(reason)}
}

// conditions returns the wanted conditions for a generation of an object. Unchanged ones keep their
// time.
func conditions(old []metav1.Condition, generation int64, wanted ...metav1.Condition) []metav1.Condition {
	for i, c := range wanted {
		wanted[i].ObservedGeneration = generation
		wanted[i].Message = printable.Shorten(c.Message, maxMessage)
		if before := meta.FindStatusCondition(old, c.Type); before != nil && before.Status == c.Status {
			wanted[i].LastTransitionTime = before.LastTransitionTime
		} else {
			wanted[i].LastTransitionTime = metav1.Now().Rfc3339Copy()
		}
	}
	return wanted
}

// noted adds a message about an invalid annotation of the object to a condition without a message.
func noted(c metav1.Condition, o metav1.Object) metav1.Condition {
	if _, err := routing.IssuerOf(o.GetAnnotations()); err != nil && c.Message == "" {
		c.Message = err.Error()
	}
	return c
}
