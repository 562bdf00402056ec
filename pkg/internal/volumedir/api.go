package volumedir

import (
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
)

const (
	// ServerPath is the path on API servers for the volumes of nodes. The name of a node follows.
	ServerPath = "/v1-kelp/storage/"
	// NodeAnnotation is the annotation for the node of a PersistentVolume, as in
	// rancher/local-path-provisioner.
	NodeAnnotation = "local.path.provisioner/selected-node"
)

// Inventory is what a node reports about its storage directory.
type Inventory struct {
	Dir     string   `json:"dir"`
	Volumes []Volume `json:"volumes"`
}

// Inventory returns the directory and its volumes.
func (s Storage) Inventory() (Inventory, error) {
	list, err := s.List()
	return Inventory{Dir: s.dir, Volumes: list}, err
}

// NodeOf returns the node on which the provisioner created a PersistentVolume, or "".
func NodeOf(pv *corev1.PersistentVolume) string { return pv.Annotations[NodeAnnotation] }

// PathOf returns the directory of a PersistentVolume on its node, or "".
func PathOf(pv *corev1.PersistentVolume) string {
	switch {
	case pv.Spec.HostPath != nil:
		return filepath.Clean(pv.Spec.HostPath.Path)
	case pv.Spec.Local != nil:
		return filepath.Clean(pv.Spec.Local.Path)
	}
	return ""
}
