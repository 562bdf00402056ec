package routing

// ReportKey is the key of a Report, as JSON, in the Secret of a route that has problems. Unlike an event,
// it lasts exactly as long as they do.
const ReportKey = "report"

// Report lists what does not work as an object says.
type Report struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Group is the API group of an IngressRoute, because there are two.
	Group string `json:"group,omitempty"`
	// Failing is set if some or all requests are rejected, or not served.
	Failing  bool     `json:"failing"`
	Problems []string `json:"problems,omitempty"`
}
