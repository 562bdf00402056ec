package volumes

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// omitted returns why kelp does not back up a volume, with what to do, or "".
func (v Volume) omitted() string {
	switch {
	case isLocal(v.PV), volumedir.IsIncluded(v.PV):
		return ""
	case volumedir.IsStatic(v.PV):
		return fmt.Sprintf("it is a static volume; to include it: kelp kubectl annotate pv %s %s=%s", v.PV.Name, volumedir.StaticAnnotation, hostOf(v.PV))
	case v.PV.Spec.CSI != nil:
		return fmt.Sprintf("it belongs to the CSI driver %s; use the backups of that storage", v.PV.Spec.CSI.Driver)
	}
	return "kelp cannot read this type of volume; use the backups of its storage"
}

// hostOf returns the only node that a PersistentVolume names, or a placeholder.
func hostOf(pv *corev1.PersistentVolume) string { return cmp.Or(onlyHostOf(pv), "NODE") }

// onlyHostOf is hostOf with "" in place of the placeholder.
func onlyHostOf(pv *corev1.PersistentVolume) string {
	var hosts []string
	if a := pv.Spec.NodeAffinity; a != nil && a.Required != nil {
		for _, term := range a.Required.NodeSelectorTerms {
			for _, e := range term.MatchExpressions {
				if e.Key == corev1.LabelHostname && e.Operator == corev1.NodeSelectorOpIn {
					hosts = append(hosts, e.Values...)
				}
			}
		}
	}
	if len(hosts) != 1 {
		return ""
	}
	return hosts[0]
}

// Omissions returns a sentence for each claim of a namespace, or of all, that backups leave out although
// it is not excluded.
func (c *Cluster) Omissions(ctx context.Context, namespace string) (list []string, err error) {
	all, err := c.bound(ctx)
	for _, v := range all {
		selected := namespace == "" || v.Claim.Namespace == namespace
		if reason := v.omitted(); reason != "" && v.Wanted() && selected {
			list = append(list, fmt.Sprintf("claim %s is not backed up: %s", v.Name(), reason))
		}
	}
	return list, err
}

// usedElsewhere returns which pod writes to a static volume on another node than the one that is backed
// up, or "". A host path without an affinity is a separate directory on each node.
func (c *Cluster) usedElsewhere(ctx context.Context, v Volume) (string, error) {
	if !volumedir.IsIncluded(v.PV) || hostOf(v.PV) == v.Node() || !v.Wanted() {
		return "", nil
	}
	pods, err := c.Kube.CoreV1().Pods(v.Claim.Namespace).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return "", fmt.Errorf("list pods: %w", err)
	}
	isClaim := func(used corev1.Volume) bool {
		return used.PersistentVolumeClaim != nil && used.PersistentVolumeClaim.ClaimName == v.Claim.Name
	}
	for _, p := range pods.Items {
		if p.Status.Phase == corev1.PodRunning && p.Spec.NodeName != v.Node() && slices.ContainsFunc(p.Spec.Volumes, isClaim) {
			return fmt.Sprintf("pod %s uses it on node %s, but %s of its PersistentVolume is %s: kelp kubectl annotate pv %s --overwrite %[3]s=%[2]s",
				p.Name, p.Spec.NodeName, volumedir.StaticAnnotation, v.Node(), v.PV.Name), nil
		}
	}
	return "", nil
}

// CheckIncluded returns an error if the list has a claim as one that kelp does not back up.
func CheckIncluded(list []Status, claim string) error {
	for _, s := range list {
		if s.Claim == claim && s.Omitted != "" {
			return fmt.Errorf("claim %s is not backed up: %s", claim, s.Omitted)
		}
	}
	return nil
}
