package period

import "time"

// Kind is a kind of things that have a history.
type Kind string

// The kinds.
const (
	KindSite     Kind = "site"     // named like Ingress/shop/web
	KindService  Kind = "service"  // named like Service/home/broker
	KindWorkload Kind = "workload" // named like Deployment/shop/web
	KindClaim    Kind = "claim"    // named like shop/data
	KindNode     Kind = "node"
)

// Others is the name of the sum of all things of a kind that have no series of their own.
const Others = "(others)"

// The number of values in a series.
const (
	DefaultPoints = 96
	MaxPoints     = 360
)

// Query selects a view.
type Query struct {
	// Until is now if it is zero, and Since is then a day before Until.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// Points is the most values that a series may have, or 0 for DefaultPoints.
	Points int `json:"points,omitempty"`
	// Kind and Name select things, and each may be empty. Name is a whole name, its last parts such as
	// shop/web or web, or a host name of a site. The view has all that match, with the events about them,
	// about the other things of their namespaces, and about nodes and the cluster.
	Kind Kind   `json:"kind,omitempty"`
	Name string `json:"name,omitempty"`
}
