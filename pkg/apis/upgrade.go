package apis

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The phases of an Upgrade. Running, Done and Failed are also states of a node.
const (
	Pending = "Pending" // another upgrade is in progress
	Running = "Running"
	Paused  = "Paused"
	Done    = "Done"
	Failed  = "Failed"
)

// Draining is the state of a node before Running. Nodes that wait for their turn have no state.
const Draining = "Draining"

// Action is what an Upgrade does instead of installing a version.
type Action string

// The actions.
const (
	Restart Action = "Restart" // kelp
	Reboot  Action = "Reboot"  // the machine
)

// States of a node during a restart or a reboot.
const (
	// Restarting takes the place of Running in a restart or a reboot.
	Restarting = "Restarting"
	// Skipped is the state of a node that needs no restart or reboot, with spec.ifRequired.
	Skipped = "Skipped"
)

// Upgrade is the custom resource for the upgrade of a cluster. It has no TypeMeta, which is not
// part of the output of kelp upgrade --cluster.
type Upgrade struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              UpgradeSpec   `json:"spec"`
	Status            UpgradeStatus `json:"status,omitzero"`
}

// UpgradeSpec is the desired state.
type UpgradeSpec struct {
	Version string `json:"version,omitempty"` // of kelp, as printed by kelp --version
	URL     string `json:"url,omitempty"`     // of a program, or of a directory created by make dist
	SHA256  string `json:"sha256,omitempty"`  // of the program, unless the URL is a directory
	// Checksums are the SHA-256 of the programs in a directory, by architecture.
	Checksums map[string]string `json:"checksums,omitempty"`
	Cordon    bool              `json:"cordon,omitempty"` // cordon each node during its upgrade
	Drain     bool              `json:"drain,omitempty"`  // drain each node before its upgrade
	Paused    bool              `json:"paused,omitempty"` // do not upgrade further nodes
	Timeout   string            `json:"timeout,omitempty"`
	// DrainTimeout is how long the drain of a node may take.
	DrainTimeout string `json:"drainTimeout,omitempty"`
	// CheckApplications enforces the gate. Without it, the status only reports what the gate sees.
	CheckApplications bool `json:"checkApplications,omitempty"`
	// Unattended marks the requests that kelp makes by itself. It implies CheckApplications.
	Unattended bool `json:"unattended,omitempty"`
	// StartBefore is the end of their window. Then an upgrade pauses, and a reboot skips the other nodes.
	StartBefore *metav1.Time `json:"startBefore,omitempty"`
	// Abort is why the request must fail after the current node, such as a withdrawal of its release.
	Abort string `json:"abort,omitempty"`

	// Action is set instead of Version and URL. The fields below apply only to it.
	Action     Action   `json:"action,omitempty"`
	Nodes      []string `json:"nodes,omitempty"`      // all if there are none
	IfRequired bool     `json:"ifRequired,omitempty"` // skip nodes that do not need it
}

// UpgradeStatus is the progress of an upgrade.
type UpgradeStatus struct {
	Phase   string        `json:"phase,omitempty"`
	Message string        `json:"message,omitempty"`
	Nodes   []UpgradeNode `json:"nodes,omitempty"`

	// Epoch is the ID of the restore generation in which the request was made.
	Epoch string `json:"epoch,omitempty"`
	// WaitingSince is set while no node can be next.
	WaitingSince *metav1.Time `json:"waitingSince,omitempty"`

	// Reason is set for the failures that programs must tell apart.
	Reason   string    `json:"reason,omitempty"`
	Gate     *Gate     `json:"gate,omitempty"`
	TakeBack *TakeBack `json:"takeBack,omitempty"`
}

// UpgradeNode is the progress on a node.
type UpgradeNode struct {
	Name     string       `json:"name"`
	State    string       `json:"state,omitempty"`
	Version  string       `json:"version,omitempty"`
	Message  string       `json:"message,omitempty"`
	Started  *metav1.Time `json:"started,omitempty"`
	Ended    *metav1.Time `json:"ended,omitempty"`
	Cordoned bool         `json:"cordoned,omitempty"` // by the upgrade, which also uncordons it
	Instance string       `json:"instance,omitempty"` // the process or the boot that a restart or a reboot ends

	// From is its version before an upgrade with an enforced gate, and Line the format and the minor
	// releases of that version.
	From string `json:"from,omitempty"`
	Line string `json:"line,omitempty"`
	// NewPod is how far a new pod got on it before the start, and Checked whether the gate has let it pass.
	NewPod  PodReach `json:"newPod,omitempty"`
	Checked bool     `json:"checked,omitempty"`
	// Standbys are the claims whose standby copies must stay armed during its reboot.
	Standbys []string `json:"standbys,omitempty"`
	// Hold is why it is not safe to stop the machine now. Only an unattended request waits for that.
	Hold string `json:"hold,omitempty"`
}

// Busy reports whether it is the turn of the node.
func (n UpgradeNode) Busy() bool {
	return n.State == Draining || n.State == Running || n.State == Restarting || n.State == TakingBack
}

// Over reports whether the node has its final state.
func (n UpgradeNode) Over() bool {
	return n.State == Done || n.State == Failed || n.State == Skipped || n.State == TakenBack
}

// Finished reports whether the upgrade is finished.
func (u Upgrade) Finished() bool { return u.Status.Phase == Done || u.Status.Phase == Failed }

// Node returns the status of a node.
func (s UpgradeStatus) Node(name string) UpgradeNode {
	if i := slices.IndexFunc(s.Nodes, func(n UpgradeNode) bool { return n.Name == name }); i >= 0 {
		return s.Nodes[i]
	}
	return UpgradeNode{Name: name}
}
