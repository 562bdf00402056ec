package podlogs

import (
	"errors"
	"fmt"
	"net/url"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"
)

// Query selects the lines of a pod or a workload.
type Query struct {
	Namespace, Kind, Name string
	// Since and Until limit the period, unless they are zero.
	Since, Until time.Time
	// CreatedSince leaves out the pods that were created earlier, unless it is zero.
	CreatedSince time.Time
}

// Validate returns an error for names that no object can have. They become parts of paths.
func (q Query) Validate() error {
	switch {
	case len(validation.IsDNS1123Label(q.Namespace)) > 0:
		return fmt.Errorf("invalid namespace %.80q", q.Namespace)
	case !validKind.MatchString(q.Kind):
		return fmt.Errorf("invalid kind %.80q", q.Kind)
	case !isName(q.Name):
		return fmt.Errorf("invalid name %.80q", q.Name)
	}
	return nil
}

// Encode returns the query of a URL.
func (q Query) Encode() string {
	values := url.Values{"namespace": {q.Namespace}, "kind": {q.Kind}, "name": {q.Name}}
	for key, t := range q.times() {
		if !t.IsZero() {
			values.Set(key, t.UTC().Format(time.RFC3339Nano))
		}
	}
	return values.Encode()
}

func (q *Query) times() map[string]*time.Time {
	return map[string]*time.Time{"since": &q.Since, "until": &q.Until, "createdSince": &q.CreatedSince}
}

// ParseQuery returns the valid Query that Encode has encoded.
func ParseQuery(values url.Values) (Query, error) {
	q := Query{Namespace: values.Get("namespace"), Kind: values.Get("kind"), Name: values.Get("name")}
	err := q.Validate()
	for key, t := range q.times() {
		if values.Has(key) {
			err = errors.Join(err, t.UnmarshalText([]byte(values.Get(key))))
		}
	}
	return q, err
}
