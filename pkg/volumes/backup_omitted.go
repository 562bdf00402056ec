package volumes

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Omitted returns why kelp does not back up a volume, with what to do, or "".
func (v Volume) Omitted() string {
	switch {
	case IsLocal(v.PV), volumedir.IsIncluded(v.PV):
		return ""
	case volumedir.IsStatic(v.PV):
		return fmt.Sprintf("it is a static volume; to include it: kelp kubectl annotate pv %s %s=%s", v.PV.Name, volumedir.StaticAnnotation, HostOf(v.PV))
	case v.PV.Spec.CSI != nil:
		return fmt.Sprintf("it belongs to the CSI driver %s; use the backups of that storage", v.PV.Spec.CSI.Driver)
	}
	return "kelp cannot read this type of volume; use the backups of its storage"
}

// HostOf returns the only node that a PersistentVolume names, or a placeholder.
func HostOf(pv *corev1.PersistentVolume) string { return cmp.Or(OnlyHostOf(pv), "NODE") }

// OnlyHostOf is hostOf with "" in place of the placeholder.
func OnlyHostOf(pv *corev1.PersistentVolume) string {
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
