package references

import (
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
)

// Rejection is an object of a manifest that kelp could not apply.
type Rejection struct {
	Object objects.Name
	File   string
	// UnknownIn is the API version of the object if the cluster lacks its kind, and "" for other errors.
	UnknownIn string
}

// The status of an Addon has one line for each error, such as
//
//	apps.yaml: document 3, line 40: SealedSecret.bitnami.com shop/db: no matches for kind "SealedSecret" in version "bitnami.com/v1alpha1"
var (
	rejectionLine = regexp.MustCompile(`: document \d+, line \d+: (\w+)[\w.-]* (?:([^\s/]+)/)?(\S+): (.*)$`)
	unknownKind   = regexp.MustCompile(`^no matches for kind "\w+" in version "([^"]+)"`)
)

// ParseRejection reads a line of the message of a failed Addon. It returns false for an error that is not
// about one object.
func ParseRejection(file, line string) (Rejection, bool) {
	parts := rejectionLine.FindStringSubmatch(line)
	if parts == nil {
		return Rejection{}, false
	}
	r := Rejection{Object: objects.Name{Kind: parts[1], Namespace: parts[2], Name: parts[3]}, File: file}
	if version := unknownKind.FindStringSubmatch(parts[4]); version != nil {
		r.UnknownIn = version[1]
	}
	return r, true
}

// Rejections returns the objects of all manifests that kelp could not apply.
func Rejections(c *objects.Cluster) (list []Rejection) {
	for i := range c.Addons {
		o := &c.Addons[i]
		if o.Status.State != apis.AddonFailed {
			continue
		}
		for _, line := range strings.Split(o.Status.Message, "\n") {
			if r, ok := ParseRejection(o.Spec.File, line); ok {
				list = append(list, r)
			}
		}
	}
	return list
}

// Name returns the name of the object, with its namespace if it has one.
func (r Rejection) Name() string {
	return strings.TrimPrefix(r.Object.Namespace+"/"+r.Object.Name, "/")
}

// NeedsAddon reports whether an add-on may provide the kind of the object. In the groups of Kubernetes, an
// unknown kind is misspelled, or has a version that was removed.
func (r Rejection) NeedsAddon() bool {
	version, err := schema.ParseGroupVersion(r.UnknownIn)
	return r.UnknownIn != "" && err == nil && !scheme.Scheme.IsGroupRegistered(version.Group)
}

// Advice returns the step that gets the object applied.
func (r Rejection) Advice() string {
	if r.NeedsAddon() {
		return "install the add-on that provides " + r.UnknownIn + ", without which " + r.File + " cannot be applied"
	}
	return "correct " + r.Object.Kind + " " + r.Name() + " in " + r.File + ", which the API server has rejected"
}

// adviceForMissing returns how to get an object that does not exist. A manifest may contain the object
// itself, or an object from which an absent add-on would generate it. The advice names only the kind of
// that source, because only the add-on knows which of its objects generates which name.
func adviceForMissing(c *objects.Cluster, missing objects.Name) []string {
	create := "create the " + missing.Kind + ", or correct its name"
	advice := []string{create}
	for _, r := range Rejections(c) {
		if r.Object == missing {
			return []string{r.Advice()}
		}
		isFirst := len(advice) == 1
		isBestMatch := isFirst || r.Object.Name == missing.Name
		if r.mayGenerate(missing) && isBestMatch {
			advice = []string{"if an object of the kind " + r.Object.Kind + " should create it: " + r.Advice(), "otherwise " + create}
		}
	}
	return advice
}

// mayGenerate reports whether an object of an unknown kind looks like the source of a Secret or a ConfigMap.
// Such a source has the name of its result, or a kind such as SealedSecret.
func (r Rejection) mayGenerate(result objects.Name) bool {
	hasKeys := result.Kind == objects.Secret || result.Kind == objects.ConfigMap
	isInScope := r.Object.Namespace == "" || r.Object.Namespace == result.Namespace
	isAlike := r.Object.Name == result.Name || strings.HasSuffix(r.Object.Kind, result.Kind)
	return r.NeedsAddon() && hasKeys && isInScope && isAlike
}
