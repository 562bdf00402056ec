package apis

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Gated reports whether the gate is enforced.
func (s UpgradeSpec) Gated() bool { return s.CheckApplications || s.Unattended }

// The values of UpgradeStatus.Reason.
const (
	ReasonApplications = "Applications" // they did not work again, or could not be checked
	ReasonRestored     = "Restored"     // the cluster was restored or reset after the request
)

// HoldsReboots reports whether an application has failed after an unattended reboot. The next record of the
// gate would leave that out and let the fault spread, so none follows until a person deletes this request.
func (u Upgrade) HoldsReboots() bool {
	return u.Spec.Unattended && u.Spec.Action == Reboot && u.Status.Reason == ReasonApplications
}

// HoldsGateway reports whether a leader with a version must keep the old pods of the gateway, because the gate
// has not accepted the gateway of that version. After a failed trial without a way back, that lasts until a
// person deletes this request.
func (u Upgrade) HoldsGateway(version string) bool {
	if !u.Spec.Gated() || u.Spec.Version != version {
		return false
	}
	var trial Trial
	if u.Status.Gate != nil {
		trial = u.Status.Gate.Trial
	}
	if !u.Finished() {
		return trial != TrialPassed
	}
	isTakenBack := u.Status.TakeBack != nil && u.Status.TakeBack.Result != Incomplete
	return trial == TrialFailed && !isTakenBack
}

// Trial is the result of the new gateway in a pod that gets no visitors. It is empty until then.
type Trial string

// The results of a trial.
const (
	TrialPassed Trial = "Passed" // also if there was no new gateway to try
	TrialFailed Trial = "Failed"
)

// Gate records what worked before an Upgrade, and says whether it works again.
type Gate struct {
	// Message is what the gate has last seen.
	Message string `json:"message,omitempty"`
	// Recorded is set when Applications is complete, and Passed when they work after the last node.
	Recorded     bool          `json:"recorded,omitempty"`
	Passed       bool          `json:"passed,omitempty"`
	Applications []Application `json:"applications,omitempty"`
	// LastWell is when all of Applications were last seen to work, at the end of the record or of a check.
	LastWell *metav1.Time `json:"lastWell,omitempty"`
	// StuckBefore is set if a rollout of kelp's own components was unfinished before the start.
	StuckBefore bool `json:"stuckBefore,omitempty"`
	// Check is nil unless the gate is looking.
	Check *GateCheck `json:"check,omitempty"`
	Trial Trial      `json:"trial,omitempty"`
	// Exposed is set if a check has failed while a protected site answered without a login, unless that site
	// is also open after the way back.
	Exposed bool `json:"exposed,omitempty"`
	// Outages are the latest times in which the gate's requests failed on the way that visitors take.
	Outages []Outage `json:"outages,omitempty"`
}

// Outage lasts from the first failed request for a site or a Service until the last failed request.
type Outage struct {
	ID    string      `json:"id"`
	From  metav1.Time `json:"from"`
	Until metav1.Time `json:"until"`
}

// Application is a workload, a site, a request for a site, or a connection to a port.
type Application struct {
	ID string `json:"id"` // such as Ingress/shop/web
	// URL is that of a request, and Status that of its response.
	URL    string `json:"url,omitempty"`
	Status int    `json:"status,omitempty"`
	// ToLogin is set if the response redirects to a login page.
	ToLogin bool `json:"toLogin,omitempty"`
	// Pods counts the ready pods of a workload.
	Pods int `json:"pods,omitempty"`
	// Revision changes when the owner changes the workload or the route. It is empty if that is unknown.
	Revision string `json:"revision,omitempty"`
}

// The beginnings of the URLs of connections.
const (
	TCPScheme = "tcp://" // to a port of a LoadBalancer Service
	TLSScheme = "tls://" // to a TLSRoute
)

// IsConnection reports whether the gate only connects, and sends no HTTP request.
func (a Application) IsConnection() bool {
	return strings.HasPrefix(a.URL, TCPScheme) || strings.HasPrefix(a.URL, TLSScheme)
}

// FurtherPath ends the URL of a request for another path of a site.
const FurtherPath = "#path"

// Address returns the URL as a visitor would type it.
func (a Application) Address() string { return strings.TrimSuffix(a.URL, FurtherPath) }

// Key identifies an application, whatever its state. A site has one request for each scheme, and for each further path.
func (a Application) Key() string {
	if strings.HasPrefix(a.URL, TCPScheme) || strings.HasSuffix(a.URL, FurtherPath) {
		return a.ID + " " + a.URL
	}
	scheme, _, _ := strings.Cut(a.URL, ":")
	return a.ID + " " + scheme
}

// GateCheck is an observation of the applications.
type GateCheck struct {
	Since    metav1.Time `json:"since"`
	Deadline metav1.Time `json:"deadline"`
	// WellSince is set while all work.
	WellSince *metav1.Time `json:"wellSince,omitempty"`
	// Restarts counts how often a new leader has begun it again.
	Restarts int `json:"restarts,omitempty"`
	// Probe has the nodes on which the next look starts a pod.
	Probe []string `json:"probe,omitempty"`
	// Visit says which requests the next look sends.
	Visit Visit `json:"visit,omitempty"`
	// Faults lists what failed at the last look.
	Faults []GateFault `json:"faults,omitempty"`
	// ExtendedFrom is the beginning of the failure for which the check got its only extension.
	ExtendedFrom *metav1.Time `json:"extendedFrom,omitempty"`
}

// Visit selects requests and connections. Each Visit also repeats the requests of the failing applications.
type Visit string

// The visits. A check without one selects everything.
const (
	VisitAll    Visit = ""
	VisitSites  Visit = "Sites" // the HTTP requests
	VisitFailed Visit = "Failed"
)

// GateFault is an application that is failing, or a part of the check itself.
type GateFault struct {
	ID    string      `json:"id"`
	Since metav1.Time `json:"since"`
	// Exposed is set if it is a protected site that has answered without a login.
	Exposed bool `json:"exposed,omitempty"`
}

// PodReach is how far a new pod gets. It is empty if that is unknown.
type PodReach string

// Each reach includes those before it.
const (
	ReachNothing PodReach = "Nothing"
	ReachStart   PodReach = "Start"
	ReachService PodReach = "Service"
	ReachDNS     PodReach = "DNS"
)

// Covers reports whether a pod gets at least as far as another one.
func (r PodReach) Covers(other PodReach) bool {
	order := []PodReach{ReachNothing, ReachStart, ReachService, ReachDNS}
	return slices.Index(order, r) >= slices.Index(order, other)
}

// States of a node that returns to its version from before the upgrade.
const (
	TakingBack = "TakingBack"
	TakenBack  = "TakenBack"
)

// TakeBack is the return of the nodes that an upgrade has changed.
type TakeBack struct {
	Cause string `json:"cause"`
	// Waiting are the nodes whose turn has not come.
	Waiting []string `json:"waiting,omitempty"`
	Result  string   `json:"result,omitempty"`
}

// The results of a TakeBack.
const (
	Cured      = "Cured"      // the applications work
	NotCured   = "NotCured"   // they fail with the old version, too
	Incomplete = "Incomplete" // a node has kept the new version
)

// RollbackCured reports whether applications have failed with the new version, and work with the old one.
func (s UpgradeStatus) RollbackCured() bool {
	return s.Reason == ReasonApplications && s.TakeBack != nil && s.TakeBack.Result == Cured
}
