package references

import (
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// Use says when an object needs the target of a link.
type Use int

// The uses. A pod goes through the first three in this order.
const (
	ToSchedule Use = iota
	ToMount
	ToStart
	ToCall
)

// Link is a reference to an object, or to a part of it.
type Link struct {
	To objects.Name
	// Part is a key or a port. It is empty if the link is to the whole object.
	Part string
	Use  Use
	// Optional is set if the source of the link works without the target.
	Optional bool
}

// rootCA is the ConfigMap that each pod mounts. Kubernetes creates it again when it is deleted.
const rootCA = "kube-root-ca.crt"

// webhookPort is the port of a webhook that names none.
const webhookPort = 443

// OfPod returns what the pods with a spec need.
func OfPod(namespace string, spec *corev1.PodSpec) []Link {
	l := podLinks{namespace: namespace}
	containers := slices.Concat(spec.InitContainers, spec.Containers)
	mounted := map[string]bool{}
	for i := range containers {
		for _, m := range containers[i].VolumeMounts {
			mounted[m.Name] = true
		}
	}
	for i := range spec.Volumes {
		l.addVolume(&spec.Volumes[i], mounted[spec.Volumes[i].Name])
	}
	for i := range containers {
		l.addVariables(&containers[i])
	}
	return l.list
}

type podLinks struct {
	namespace string
	list      []Link
}

func (l *podLinks) add(kind, name, key string, use Use, optional bool) {
	link := Link{To: objects.Name{Kind: kind, Namespace: l.namespace, Name: name}, Part: key, Use: use, Optional: optional}
	if name != rootCA && !slices.Contains(l.list, link) {
		l.list = append(l.list, link)
	}
}

// addVolume adds the sources of a volume. The kubelet ignores a volume that no container mounts, but the
// scheduler waits for its claim.
func (l *podLinks) addVolume(v *corev1.Volume, isMounted bool) {
	addFiles := func(kind, name string, items []corev1.KeyToPath, optional *bool) {
		isOptional := ptr.Deref(optional, false) || !isMounted
		if len(items) == 0 {
			l.add(kind, name, "", ToMount, isOptional)
		}
		for _, item := range items {
			l.add(kind, name, item.Key, ToMount, isOptional)
		}
	}
	switch {
	case v.PersistentVolumeClaim != nil:
		l.add(Claim, v.PersistentVolumeClaim.ClaimName, "", ToSchedule, false)
	case v.ConfigMap != nil:
		addFiles(objects.ConfigMap, v.ConfigMap.Name, v.ConfigMap.Items, v.ConfigMap.Optional)
	case v.Secret != nil:
		addFiles(objects.Secret, v.Secret.SecretName, v.Secret.Items, v.Secret.Optional)
	case v.Projected != nil:
		for _, source := range v.Projected.Sources {
			if from := source.ConfigMap; from != nil {
				addFiles(objects.ConfigMap, from.Name, from.Items, from.Optional)
			}
			if from := source.Secret; from != nil {
				addFiles(objects.Secret, from.Name, from.Items, from.Optional)
			}
		}
	}
}

func (l *podLinks) addVariables(c *corev1.Container) {
	for _, source := range c.EnvFrom {
		if from := source.ConfigMapRef; from != nil {
			l.add(objects.ConfigMap, from.Name, "", ToStart, ptr.Deref(from.Optional, false))
		}
		if from := source.SecretRef; from != nil {
			l.add(objects.Secret, from.Name, "", ToStart, ptr.Deref(from.Optional, false))
		}
	}
	for _, variable := range c.Env {
		if variable.ValueFrom == nil {
			continue
		}
		if from := variable.ValueFrom.ConfigMapKeyRef; from != nil {
			l.add(objects.ConfigMap, from.Name, from.Key, ToStart, ptr.Deref(from.Optional, false))
		}
		if from := variable.ValueFrom.SecretKeyRef; from != nil {
			l.add(objects.Secret, from.Name, from.Key, ToStart, ptr.Deref(from.Optional, false))
		}
	}
}

// OfClaim returns what a claim needs to get its volume. A link to a class without a name means the default
// class. A bound claim needs nothing: static volumes often name a class that does not exist.
func OfClaim(c *corev1.PersistentVolumeClaim) []Link {
	class := c.Spec.StorageClassName
	switch {
	case c.Status.Phase == corev1.ClaimBound:
		return nil
	case c.Spec.VolumeName != "":
		return []Link{{To: objects.Name{Kind: Volume, Name: c.Spec.VolumeName}}}
	case class != nil && *class == "": // it asks for a static volume
		return nil
	}
	return append([]Link{{To: objects.Name{Kind: Class, Name: ptr.Deref(class, "")}}}, toProvisioner(c)...)
}

// OfWebhook returns the port of the Service that the API server calls, unless the webhook has a URL.
func OfWebhook(w objects.Webhook) []Link {
	if w.Service == nil {
		return nil
	}
	return []Link{{
		To:       objects.Name{Kind: Service, Namespace: w.Service.Namespace, Name: w.Service.Name},
		Part:     strconv.Itoa(int(ptr.Deref(w.Service.Port, webhookPort))),
		Use:      ToCall,
		Optional: w.Optional,
	}}
}
