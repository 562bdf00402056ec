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

// Gate has what has worked before an Upgrade, and says whether it works again.
type Gate struct {
	// Message is what the gate has last seen.
	Message string `json:"message,omitempty"`
	// Recorded is set when Applications is complete, and Passed when they work after the last node.
	Recorded     bool          `json:"recorded,omitempty"`
	Passed       bool          `json:"passed,omitempty"`
	Applications []Application `json:"applications,omitempty"`
	// StuckBefore is set if a rollout of kelp's own components was unfinished before the start.
	StuckBefore bool `json:"stuckBefore,omitempty"`
	// Check is nil unless the gate is looking.
	Check *GateCheck `json:"check,omitempty"`
}

// Application is a workload, a site, or a request for a site.
type Application struct {
	ID string `json:"id"` // such as Ingress/shop/web
	// URL is that of a request, and Status that of its response.
	URL    string `json:"url,omitempty"`
	Status int    `json:"status,omitempty"`
	// Pods counts the ready ones of a workload.
	Pods int `json:"pods,omitempty"`
}

// Key identifies an application, whatever its state. A site has one request for each scheme.
func (a Application) Key() string {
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
