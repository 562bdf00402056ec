package apis

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// SnapshotNodeLabel is the label with the name of the server that has a snapshot.
const SnapshotNodeLabel = "kelp.io/node"

// The states of a Snapshot.
const (
	SnapshotGood   = "Good"
	SnapshotFailed = "Failed"
)

// Snapshot shows a snapshot of the datastore.
type Snapshot struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              SnapshotSpec   `json:"spec,omitzero"`
	Status            SnapshotStatus `json:"status,omitzero"`
}

// SnapshotSpec says where the file is, and why it exists.
type SnapshotSpec struct {
	Node     string    `json:"node"`
	Location string    `json:"location"`
	Reason   string    `json:"reason"`
	Pinned   bool      `json:"pinned"`
	Created  time.Time `json:"created"`
}

// SnapshotStatus is the result of the last verification and upload.
type SnapshotStatus struct {
	State    string    `json:"state"`
	Message  string    `json:"message"`
	Size     int64     `json:"size"`
	Revision int64     `json:"revision"`
	Keys     int64     `json:"keys"`
	SHA256   string    `json:"sha256"`
	Uploaded string    `json:"uploaded"`
	Verified time.Time `json:"verified"`
	// Incomplete is set if the snapshot lacks volumes, or its copy lacks images. Message names them.
	Incomplete bool `json:"incomplete,omitempty"`
}
