package objects

import (
	"cmp"
	"slices"
	"strings"
)

// Ref is what the key of an object says about it.
type Ref struct {
	// Group is set only for custom resources, their definitions and APIServices.
	Group, Resource, Namespace, Name string
}

// renamed are the resources whose keys have another name.
var renamed = map[string]string{
	"controllers/": "replicationcontrollers/", "ingress/": "ingresses/", "minions/": "nodes/",
	"services/endpoints/": "endpoints/", "services/specs/": "services/",
}

// internal are the directories in which API servers store other things than objects.
var internal = []string{"masterleases", "peerserverleases", "ranges"}

// ParseKey parses /registry/[GROUP/]RESOURCE/[NAMESPACE/]NAME.
func ParseKey(key string) (r Ref, isObject bool) {
	path, found := strings.CutPrefix(key, "/registry/")
	for stored, resource := range renamed {
		if rest, is := strings.CutPrefix(path, stored); is {
			path = resource + rest
			break
		}
	}
	parts := strings.Split(path, "/")
	if !found || slices.Contains(internal, parts[0]) {
		return Ref{}, false
	}
	if strings.Contains(parts[0], ".") {
		r.Group, parts = parts[0], parts[1:]
	}
	switch len(parts) {
	case 2:
		r.Resource, r.Name = parts[0], parts[1]
	case 3:
		r.Resource, r.Namespace, r.Name = parts[0], parts[1], parts[2]
	}
	return r, r.Name != ""
}

// Entry names an object in a list.
type Entry struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
}

// String returns KIND/NAME, as kubectl get -o name prints it.
func (e Entry) String() string {
	kind := strings.ToLower(e.Kind)
	if group, _, found := strings.Cut(e.APIVersion, "/"); found {
		kind += "." + group
	}
	return kind + "/" + e.Name
}

func compareEntries(a, b Entry) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
}
