package volumedir

import (
	"context"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
)

const (
	// ServerPath is the path on API servers for the volumes of nodes. The name of a node follows.
	ServerPath = "/v1-kelp/storage/"
	// NodeAnnotation is the annotation for the node of a PersistentVolume, as in
	// rancher/local-path-provisioner.
	NodeAnnotation = "local.path.provisioner/selected-node"
	// Provisioner is the provisioner of the StorageClass, and ProvisionedBy the annotation of a
	// PersistentVolume that names it.
	Provisioner   = "rancher.io/local-path"
	ProvisionedBy = "pv.kubernetes.io/provisioned-by"
)

// Inventory is what a node reports about its storage directory.
type Inventory struct {
	Dir     string   `json:"dir"`
	Volumes []Volume `json:"volumes"`
	// ReadOnly and Full describe its file system.
	ReadOnly bool `json:"readOnly,omitempty"`
	Full     bool `json:"full,omitempty"`
	// NoSpace and NoInodes say why it is full.
	NoSpace  bool `json:"noSpace,omitempty"`
	NoInodes bool `json:"noInodes,omitempty"`
	// Mounted is set if the directory contains the marker of a volume, and so is not the bare mount point of a
	// missing disk.
	Mounted bool `json:"mounted,omitempty"`
	// DiskAway is set while the separate disk that has had the volumes and the trash is not mounted.
	DiskAway bool `json:"diskAway,omitempty"`
	// Others describes the directories of node paths. Volumes and DiskAway include theirs.
	Others []Inventory `json:"others,omitempty"`
}

// InventoryOfNode returns the volumes in all directories. A node path that cannot be read counts as away, so that it
// hides no other volume.
func (s Storage) InventoryOfNode(ctx context.Context) (Inventory, error) {
	all, err := s.In("").Inventory()
	for _, other := range s.Others() {
		found := Inventory{Dir: other.dir, DiskAway: true}
		if disk.Responds(ctx, other.dir) == nil {
			listed, err := other.Inventory()
			if err == nil {
				found = listed
				found.DiskAway = other.checkNodePath() != nil
			}
		}
		all.Volumes = append(all.Volumes, found.Volumes...)
		all.DiskAway = all.DiskAway || found.DiskAway
		found.Volumes = nil
		all.Others = append(all.Others, found)
	}
	return all, err
}

// In returns the part of the inventory of a node that is about a node path, or about the default directory for "".
func (all Inventory) In(nodePath string) Inventory {
	part := all
	if nodePath != "" {
		part = Inventory{Dir: nodepaths.Storage(nodePath)}
		if i := slices.IndexFunc(all.Others, func(other Inventory) bool { return other.Dir == part.Dir }); i >= 0 {
			part = all.Others[i]
		}
	}
	part.Volumes = slices.DeleteFunc(slices.Clone(all.Volumes), func(v Volume) bool { return NodePathOf(v.Path) != nodePath })
	return part
}

// Inventory returns the directory and its volumes.
func (s Storage) Inventory() (Inventory, error) {
	if err := s.CheckInPlace(); err != nil {
		return Inventory{}, err
	}
	list, err := s.List()
	for i, v := range list {
		if found, err := btrfs.Inspect(v.Path); err == nil {
			list[i].Subvolume = found.UUID
		}
	}
	found := Inventory{Dir: s.dir, Volumes: list, DiskAway: s.DiskRecord().IsUnmounted()}
	for _, v := range list {
		found.Mounted = found.Mounted || atomicfile.Exists(Marker(v.Path))
	}
	if s.CheckDevice() != nil { // the markers belong to older copies that the mount had covered
		found.Mounted = false
	}
	var stat unix.Statfs_t
	if unix.Statfs(s.dir, &stat) == nil { // it is created with the first volume
		found.ReadOnly = stat.Flags&unix.ST_RDONLY != 0
		found.NoSpace = stat.Blocks > 0 && stat.Bavail == 0
		found.NoInodes = stat.Files > 0 && stat.Ffree == 0
		found.Full = found.NoSpace || found.NoInodes
	}
	return found, err
}

// NodeOf returns the node on which the provisioner created a PersistentVolume, that of a static one which
// is backed up, or "".
func NodeOf(pv *corev1.PersistentVolume) string {
	if IsStatic(pv) {
		return pv.Annotations[StaticAnnotation]
	}
	return pv.Annotations[NodeAnnotation]
}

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

// Name returns the name of the directory for a claim. The name of the PersistentVolume makes it
// unique, so the rest can be truncated.
func Name(pv, namespace, claim string) string {
	name := pv + "_" + namespace + "_" + claim
	return name[:min(len(name), MaxName)]
}

// IsPathOf reports whether a path that a node has sent is one of the volume with a name. The data
// directory can differ between nodes.
func IsPathOf(path, name string) bool {
	if IsStaticName(name) {
		return path == name
	}
	return filepath.Clean(path) == path && filepath.IsAbs(path) && filepath.Base(path) == name
}

// Place makes a PersistentVolume of the type hostPath or local lead to a directory on a node. The
// affinity requires the hostname label that the kubelet sets, which is the name of the node. It does
// not use the current value of the label, because a node could change it to provide a path to pods on
// other nodes.
func Place(pv *corev1.PersistentVolume, node, path string) {
	annotation := NodeAnnotation
	if IsIncluded(pv) && PathOf(pv) == path {
		annotation = StaticAnnotation
	}
	delete(pv.Annotations, StaticAnnotation)
	metav1.SetMetaDataAnnotation(&pv.ObjectMeta, annotation, node)
	if pv.Spec.HostPath != nil {
		pv.Spec.HostPath.Path = path
	} else {
		pv.Spec.Local.Path = path
	}
	pv.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
		MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{node}}},
	}}}}
}
