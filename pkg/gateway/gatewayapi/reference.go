package gatewayapi

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

// referrer is an object that refers to others.
type referrer struct{ kind, namespace string }

// permitted reports whether an object may refer to a core object of another namespace.
func (c *compiler) permitted(from referrer, kind, namespace, name string) bool {
	if from.namespace == namespace {
		return true
	}
	for _, grant := range c.state.Grants {
		if grant.Namespace != namespace {
			continue
		}
		for _, f := range grant.Spec.From {
			if f.Group != gatewayv1.GroupName || string(f.Kind) != from.kind || string(f.Namespace) != from.namespace {
				continue
			}
			for _, to := range grant.Spec.To {
				if to.Group == "" && string(to.Kind) == kind && string(ptr.Deref(to.Name, gatewayv1.ObjectName(name))) == name {
					return true
				}
			}
		}
	}
	return false
}

// certificate returns the Secret of a reference. The reason invalid is for all problems except a
// missing permission.
func (c *compiler) certificate(from referrer, ref gatewayv1.SecretObjectReference, invalid string) (*corev1.Secret, problem) {
	namespace, name := string(ptr.Deref(ref.Namespace, gatewayv1.Namespace(from.namespace))), string(ref.Name)
	if group, kind := ptr.Deref(ref.Group, ""), ptr.Deref(ref.Kind, "Secret"); group != "" || kind != "Secret" {
		return nil, because(invalid, "%s %s is not supported; use a Secret", kind, name)
	}
	if !c.permitted(from, "Secret", namespace, name) {
		return nil, because(gatewayv1.ListenerReasonRefNotPermitted, "no ReferenceGrant in namespace %s permits the Secret %s", namespace, name)
	}
	secret := c.state.Secret(namespace, name)
	switch {
	case secret == nil:
		return nil, because(invalid, "Secret %s/%s does not exist", namespace, name)
	case len(secret.Data) == 0:
		return nil, because(invalid, "Secret %s/%s does not contain a valid certificate with its key", namespace, name)
	}
	return secret, problem{}
}

// caReasons are the reasons of invalid references to CA certificates.
type caReasons struct{ kind, ref string }

// cas returns the certificates in ConfigMaps. The problem is that of the first invalid reference.
func (c *compiler) cas(from referrer, refs []gatewayv1.ObjectReference, reasons caReasons) (pem string, p problem) {
	var found []string
	for _, ref := range refs {
		namespace, name := string(ptr.Deref(ref.Namespace, gatewayv1.Namespace(from.namespace))), string(ref.Name)
		if ref.Group != "" || ref.Kind != "ConfigMap" {
			p = cmp.Or(p, because(reasons.kind, "%s %s is not supported; use a ConfigMap", ref.Kind, name))
			continue
		}
		if !c.permitted(from, "ConfigMap", namespace, name) {
			p = cmp.Or(p, because(gatewayv1.ListenerReasonRefNotPermitted, "no ReferenceGrant in namespace %s permits the ConfigMap %s", namespace, name))
			continue
		}
		object := c.state.ConfigMap(namespace, name)
		switch {
		case object == nil:
			p = cmp.Or(p, because(reasons.ref, "ConfigMap %s/%s does not exist", namespace, name))
		case object.Data[caKey] == "":
			p = cmp.Or(p, because(reasons.ref, "the key %s of ConfigMap %s/%s contains no certificate", caKey, namespace, name))
		default:
			found = append(found, strings.TrimSpace(object.Data[caKey])+"\n")
		}
	}
	return strings.Join(found, ""), p
}

// caKey is the key of a ConfigMap with CA certificates.
const caKey = "ca.crt"
