package apis

import (
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Addon is the state of a manifest. Addons are in the namespace kube-system.
type Addon struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              AddonSpec   `json:"spec,omitzero"`
	Status            AddonStatus `json:"status,omitzero"`
}

// AddonSpec says where the manifest is.
type AddonSpec struct {
	File   string `json:"file"`
	Server string `json:"server,omitempty"` // node name of the server that has the file; empty for packaged manifests
}

// AddonStatus is the result of applying the manifest.
type AddonStatus struct {
	State   AddonState    `json:"state"`
	Hash    string        `json:"hash"`
	Message string        `json:"message"`
	Applied time.Time     `json:"applied"`
	Count   int64         `json:"count"`
	Objects []AddonObject `json:"objects"` // all that were applied from the file and not pruned
}

// AddonState is the state of a manifest.
type AddonState string

// The states of an Addon.
const (
	AddonApplying AddonState = "Applying" // its objects are listed, but may not exist yet
	AddonApplied  AddonState = "Applied"
	AddonFailed   AddonState = "Failed"
	AddonSkipped  AddonState = "Skipped"
	AddonOrphaned AddonState = "Orphaned" // no file contains its objects, but kelp keeps them
)

// KeptDataSuffix follows the name of a file's Addon in the name of a second Addon. That is orphaned, and lists the
// objects that have left the file, but whose deletion would delete the data of a claim.
const KeptDataSuffix = ".orphaned"

// KeepsData reports whether the Addon with a name and a server is such a second Addon.
func KeepsData(name, server string) bool {
	_, rest, _ := strings.Cut(name, ".")
	return server != "" && rest == server+KeptDataSuffix
}

// AddonObject refers to an object of a manifest.
type AddonObject struct {
	Group     string `json:"group"`
	Version   string `json:"version"`
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// String returns a reference such as Deployment.apps default/web.
func (r AddonObject) String() string {
	kind := r.Kind
	if r.Group != "" {
		kind += "." + r.Group
	}
	if r.Namespace == "" {
		return kind + " " + r.Name
	}
	return fmt.Sprintf("%s %s/%s", kind, r.Namespace, r.Name)
}
