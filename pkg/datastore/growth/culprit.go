package growth

import (
	"fmt"
	"strings"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Culprit is an object, or the objects of one resource in one namespace.
type Culprit struct {
	Resource  string // as kubectl accepts it, or the prefix of keys that are no objects of Kubernetes
	Namespace string
	Name      string // empty for many objects
	Bytes     int64  // written in the last Window
	Writes    int64
}

// storedAs has the resources whose keys do not start with their names.
var storedAs = strings.NewReplacer(
	"/registry/services/specs", "/registry/services", "/registry/services/endpoints", "/registry/endpoints",
	"/registry/minions", "/registry/nodes", "/registry/controllers", "/registry/replicationcontrollers",
)

// culpritOf reads a prefix of the form /registry/[group/]resource[/namespace]. Only a group contains a dot.
func culpritOf(prefix, name string, sum amount) Culprit {
	c := Culprit{Resource: prefix, Name: name, Bytes: sum.bytes, Writes: sum.writes}
	rest, isObject := strings.CutPrefix(storedAs.Replace(prefix), "/registry/")
	if !isObject {
		return c
	}
	c.Resource, c.Namespace, _ = strings.Cut(rest, "/")
	if group := c.Resource; strings.Contains(group, ".") {
		c.Resource, c.Namespace, _ = strings.Cut(c.Namespace, "/")
		c.Resource += "." + group
	}
	return c
}

// Problem returns the culprit as a problem of the datastore.
func (c Culprit) Problem() health.Problem {
	what := c.Resource
	if c.Name != "" {
		what += "/" + c.Name
	}
	if c.Namespace != "" {
		what += " in namespace " + c.Namespace
	}
	return health.Problem{
		Code: health.DatastoreGrowsFast,
		Cause: fmt.Sprintf("the datastore grows fast: %d writes to %s have added %s in the last %.0f minutes",
			c.Writes, printable.Line(what), printable.Size(c.Bytes), Window.Minutes()),
	}
}
