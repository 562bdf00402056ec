package references

import (
	"cmp"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Provisioner is the kind of the program that creates the volumes of a StorageClass.
const Provisioner = "Provisioner"

const (
	// awaitedProvisioner is the annotation with which Kubernetes hands a claim to its provisioner.
	awaitedProvisioner = "volume.kubernetes.io/storage-provisioner"
	// selectedNode is the annotation with which the scheduler asks for a volume on a node.
	selectedNode = "volume.kubernetes.io/selected-node"
	// nodeDrivers is the annotation of a Node whose keys, in JSON, are the CSI drivers that have registered there.
	nodeDrivers = "csi.volume.kubernetes.io/nodeid"
	// ownClass is the StorageClass of the component local-storage.
	ownClass = "local-path"
)

// toProvisioner returns the link of a pending claim to the provisioner that should create its volume now.
func toProvisioner(c *corev1.PersistentVolumeClaim) []Link {
	name := c.Annotations[awaitedProvisioner]
	if name == "" {
		return nil
	}
	return []Link{{To: objects.Name{Kind: Provisioner, Name: name}}}
}

// WaitsForNode reports whether a claim gets its volume only when the scheduler has chosen a node for its pod.
func WaitsForNode(c *objects.Cluster, claim *corev1.PersistentVolumeClaim) bool {
	if claim.Status.Phase != corev1.ClaimPending || claim.Spec.VolumeName != "" || claim.Annotations[selectedNode] != "" {
		return false
	}
	for i := range c.Classes {
		if class := &c.Classes[i]; class.Name == ptr.Deref(claim.Spec.StorageClassName, "") {
			return ptr.Deref(class.VolumeBindingMode, "") == storagev1.VolumeBindingWaitForFirstConsumer
		}
	}
	return false
}

// findProvisioner looks for a sign of life: a CSI driver on a node, or a warning that the provisioner has sent.
func findProvisioner(c *objects.Cluster, link Link) target {
	if c.Errs["nodes"] != "" {
		return target{}
	}
	for i := range c.Nodes {
		if strings.Contains(c.Nodes[i].Annotations[nodeDrivers], `"`+link.To.Name+`":`) {
			return target{}
		}
	}
	for i := range c.Events {
		if strings.HasPrefix(c.Events[i].Source.Component, link.To.Name+"_") {
			return target{}
		}
	}
	return target{isMissing: true}
}

func missingProvisioner(_ *objects.Cluster, link Link) Break {
	b := Break{Link: link, Fault: "the provisioner " + link.To.Name + " has not created a volume and reports no error"}
	if link.To.Name == volumedir.Provisioner { // kelp's own needs no installation
		return b
	}
	b.Fault += ", so it may not be installed"
	b.Advice = []string{
		"install that provisioner, or find out why its pods do not run",
		"or use kelp's own volumes on the disks of the nodes: re-create the claims with the StorageClass " + ownClass,
	}
	return b
}

func missingClass(c *objects.Cluster, link Link) Break {
	var classes []string
	for i := range c.Classes {
		classes = append(classes, c.Classes[i].Name)
	}
	available := " (available: " + cmp.Or(strings.Join(classes, ", "), "none") + ")"
	if link.To.Name != "" {
		fault := fmt.Sprintf("StorageClass %q does not exist%s", link.To.Name, available)
		return Break{Link: link, Fault: fault, Advice: adviceForClass(c, link.To.Name)}
	}
	advice := "make one the default: kelp kubectl annotate storageclass CLASS " + defaultClass + "=true --overwrite"
	if len(classes) == 0 {
		advice = "install a storage driver with a default StorageClass"
	}
	return Break{Link: link, Fault: "it has no StorageClass, and there is no default one" + available, Advice: []string{advice}}
}

// adviceForClass returns the ways out for claims whose StorageClass does not exist.
func adviceForClass(c *objects.Cluster, name string) []string {
	if name == ownClass {
		return []string{"without kelp's component local-storage, which creates this class, install local-path-provisioner"}
	}
	for i := range c.Volumes {
		isStatic := c.Volumes[i].Annotations[volumedir.ProvisionedBy] == ""
		if isStatic && c.Volumes[i].Spec.StorageClassName == name { // a provisioner would give the claim an empty volume instead
			return []string{"static volumes have this class, but none matches the claim: compare their sizes, access modes and claims"}
		}
	}
	const class = `{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": %q}, "provisioner": %q, ` +
		`"volumeBindingMode": "WaitForFirstConsumer", "allowVolumeExpansion": true}`
	manifest := printable.ShellWord(fmt.Sprintf(class, name, volumedir.Provisioner))
	return []string{
		"install the storage driver that provides this StorageClass, or re-create the claims with another class",
		"or give the claims new, empty volumes on the disks of the nodes: echo " + manifest + " | kelp kubectl create -f -",
	}
}
