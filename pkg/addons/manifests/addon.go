package manifests

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/apis"
)

// Addon is the state of a manifest in the cluster: an apis.Addon without the metadata that kelp
// does not read.
type Addon struct {
	Name    string
	Server  string // node name of the server that has the file; empty for packaged manifests
	File    string
	State   apis.AddonState
	Hash    string
	Message string
	Applied time.Time
	Objects []Ref // all objects that were applied from the file and not pruned
}

// equal reports whether two Addons have the same state, regardless of the time.
func (a Addon) equal(b Addon) bool {
	return a.State == b.State && a.Hash == b.Hash && a.Message == b.Message && slices.Equal(a.Objects, b.Objects)
}

// object returns an Addon for the API server, or its status only.
func (a Addon) object(status bool) (*unstructured.Unstructured, error) {
	o := apis.Addon{ObjectMeta: metav1.ObjectMeta{Name: a.Name, Namespace: addonNamespace}}
	if status {
		o.Status = apis.AddonStatus{
			State: a.State, Hash: a.Hash, Message: a.Message, Applied: a.Applied.UTC().Truncate(time.Second),
			Count: int64(len(a.Objects)), Objects: append([]Ref{}, a.Objects...), // not null
		}
	} else {
		o.Spec = apis.AddonSpec{File: a.File, Server: a.Server}
	}
	return apis.Encode(apis.AddonKind, o)
}

func addonFrom(o *unstructured.Unstructured) (Addon, error) {
	a, err := apis.Decode[apis.Addon](o)
	st := a.Status
	return Addon{
		Name: a.Name, Server: a.Spec.Server, File: a.Spec.File, State: st.State,
		Hash: st.Hash, Message: st.Message, Applied: st.Applied, Objects: st.Objects,
	}, err
}
