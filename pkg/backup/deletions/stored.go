package deletions

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// The resources that have rules of their own, as resourceOf returns them.
const (
	claims      = "persistentvolumeclaims"
	definitions = "customresourcedefinitions.apiextensions.k8s.io"
	helmCharts  = "helmcharts.helm.cattle.io"
	namespaces  = "namespaces"
	pvs         = "persistentvolumes"
	secrets     = "secrets"
)

// transient are the resources that describe what runs at the moment. No restore reads them.
var transient = []string{"events", "leases", "nodes", "csinodes", "csistoragecapacities", "ipaddresses", "podcertificaterequests", "addons.kelp.io"}

func resourceOf(r objects.Ref) string {
	if r.Group == "" {
		return r.Resource
	}
	return r.Resource + "." + r.Group
}

// isRelease reports whether an object is one in which Helm stores a revision of a release.
func isRelease(r objects.Ref) bool {
	return slices.Contains([]string{secrets, "configmaps"}, resourceOf(r)) && strings.HasPrefix(r.Name, "sh.helm.release.v1.")
}

// isUninstalled reports whether Helm has begun to uninstall a release.
func isUninstalled(release metav1.ObjectMeta) bool {
	return release.Labels["status"] == "uninstalling" || release.Labels["status"] == "uninstalled"
}

// The numbers of fields in the protobuf messages of Kubernetes, which never change.
const (
	rawField               = 2 // of runtime.Unknown
	metadataField          = 1
	statusField            = 3 // of the kinds that have a spec
	deletionTimestampField = 9 // of ObjectMeta
)

// stored is the decrypted value of an object: protobuf for built-in kinds, and JSON for custom resources. Its methods
// decode only what they need, and return zero values for what they cannot decode.
type stored []byte

// message returns the protobuf message of the object, or nil.
func (s stored) message() []byte {
	envelope, isProtobuf := bytes.CutPrefix(s, []byte("k8s\x00"))
	if !isProtobuf {
		return nil
	}
	return field(envelope, rawField)
}

// mayBeDeleting is true for each object with a deletionTimestamp. It allocates nothing, because it runs for each write.
func (s stored) mayBeDeleting() bool {
	if message := s.message(); message != nil {
		return field(field(message, metadataField), deletionTimestampField) != nil
	}
	return bytes.Contains(s, []byte(`"deletionTimestamp"`))
}

func (s stored) metadata() metav1.ObjectMeta {
	var o metav1.PartialObjectMetadata
	if message := s.message(); message != nil {
		_ = o.ObjectMeta.Unmarshal(field(message, metadataField))
	} else {
		_ = json.Unmarshal(s, &o)
	}
	return o.ObjectMeta
}

// decode decodes an object of a built-in kind.
func decode[T any, P interface {
	*T
	Unmarshal([]byte) error
}](s stored) (object T) {
	if message := s.message(); message != nil {
		_ = P(&object).Unmarshal(message)
	} else {
		_ = json.Unmarshal(s, &object) // args.apiserver can set storage-media-type
	}
	return object
}

// boundVolume returns the name of the volume of a claim, or "" if it is not bound.
func boundVolume(claim corev1.PersistentVolumeClaim) string {
	if claim.Status.Phase != corev1.ClaimBound {
		return ""
	}
	return claim.Spec.VolumeName
}

// content returns an object without its metadata, and optionally without its status.
func (s stored) content(hasStatus bool) (content []byte) {
	message := s.message()
	if message == nil {
		return s
	}
	for len(message) > 0 {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return s
		}
		isStatus := hasStatus && number == statusField
		if number != metadataField && !isStatus {
			content = append(content, message[:size]...)
		}
		message = message[size:]
	}
	return content
}

// field returns the message in a field of a protobuf message, or nil.
func field(message []byte, wanted protowire.Number) []byte {
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if number == wanted && kind == protowire.BytesType {
			value, _ := protowire.ConsumeBytes(message[protowire.SizeTag(number):])
			return value
		}
		message = message[size:]
	}
	return nil
}
