package check

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/gateway/check/gitops"
	"github.com/kelp-project/kelp/pkg/gateway/ingress"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// cluster has the objects of all files, and collects the results.
type cluster struct {
	objects  []gitops.Object // the UID of each is its index
	byName   map[[3]string][]gitops.Object
	files    ingress.Files
	policies []networkingv1.NetworkPolicy
	items    []Item
	gaps     []gitops.Gap
}

var (
	// judged matches the kinds whose spec must be complete, and shared those on which others depend.
	judged   = regexp.MustCompile(`^(Ingress|IngressRoute|Middleware|TLSStore|NetworkPolicy|HelmChartConfig)$`)
	shared   = regexp.MustCompile(`^(Middleware|NetworkPolicy|HelmChartConfig)$`)
	template = regexp.MustCompile(`\{\{.*?\}\}|\$\{[A-Z][A-Z0-9_]+[^}]*\}`)
	// encrypted matches a value of SOPS.
	encrypted = regexp.MustCompile(`ENC\[AES`)
)

func newCluster(content gitops.Content) *cluster {
	c := &cluster{byName: map[[3]string][]gitops.Object{}, items: []Item{}, gaps: append([]gitops.Gap{}, content.Gaps...)}
	for _, o := range content.Objects {
		key := [3]string{o.GetKind(), o.GetNamespace(), o.GetName()}
		others := c.byName[key]
		if slices.ContainsFunc(others, func(other gitops.Object) bool { return same(o, other) }) || !c.isComplete(o) {
			continue
		}
		if len(others) > 0 && shared.MatchString(o.GetKind()) {
			c.skip(o, "differs from the one in "+others[0].File+": check the directory of each cluster alone")
		}
		o.SetUID(types.UID(strconv.Itoa(len(c.objects))))
		if err := c.add(o); err != nil {
			c.gaps = append(c.gaps, gitops.Gap{File: o.File, Reason: err.Error(), Invalid: !template.MatchString(textOf(o.Object["spec"]))})
			continue
		}
		c.objects, c.byName[key] = append(c.objects, o), append(others, o)
	}
	return c
}

func same(a, b gitops.Object) bool {
	content := func(o gitops.Object) []any {
		return []any{o.GetAPIVersion(), o.Object["spec"], o.Object["data"], o.GetAnnotations()}
	}
	return reflect.DeepEqual(content(a), content(b))
}

// isComplete notes a gap for an object with placeholders. It returns false if nothing can be judged.
func (c *cluster) isComplete(o gitops.Object) bool {
	if encrypted.MatchString(o.GetKind()) {
		c.gaps = append(c.gaps, gitops.Gap{File: o.File, Reason: "it is encrypted: pass the output of sops -d to kelp ingress check -"})
		return false
	}
	if !judged.MatchString(o.GetKind()) {
		return true
	}
	text := textOf([]any{o.GetNamespace(), o.GetName(), o.Object["spec"]})
	switch placeholder := template.FindString(text); {
	case encrypted.MatchString(text):
		c.skip(o, "is encrypted: pass the output of sops -d to kelp ingress check -")
		return false
	case placeholder != "":
		c.skip(o, "lacks the value of "+placeholder+": "+gitops.Render)
	}
	return true
}

func (c *cluster) add(o gitops.Object) error {
	if o.GroupVersionKind() != networkingv1.SchemeGroupVersion.WithKind("NetworkPolicy") {
		return c.files.Add(o.Unstructured)
	}
	var one []*networkingv1.NetworkPolicy
	err := ingress.DecodeInto(&one, o.Unstructured)
	if err == nil {
		c.policies = append(c.policies, *one[0])
	}
	return err
}

// find returns the fields of an object, or nil.
func (c *cluster) find(kind, namespace, name string) map[string]any {
	if found := c.byName[[3]string{kind, namespace, name}]; len(found) > 0 {
		return found[0].Object
	}
	return nil
}

func (c *cluster) withUID(uid types.UID) gitops.Object {
	i, _ := strconv.Atoi(string(uid)) // newCluster has set it
	return c.objects[i]
}

func (c *cluster) origin(checked ingress.Checked) gitops.Object {
	if checked.UID == "" {
		return c.byName[[3]string{checked.Kind, checked.Namespace, checked.Name}][0]
	}
	return c.withUID(checked.UID)
}

func (c *cluster) report(o gitops.Object, failing bool, problems ...string) {
	c.items = append(c.items, Item{routing.Report{Kind: o.GetKind(), Namespace: o.GetNamespace(), Name: o.GetName(), Failing: failing, Problems: problems}, o.File})
}

func (c *cluster) skip(o gitops.Object, why string) {
	c.gaps = append(c.gaps, gitops.Gap{File: o.File, Reason: fmt.Sprintf("%s %s/%s %s", o.GetKind(), o.GetNamespace(), o.GetName(), why)})
}

func textOf(value any) string {
	text, _ := json.Marshal(value) // it comes from JSON
	return string(text)
}

// as converts fields. Those of another type stay empty.
func as[T any](fields any) (converted T) {
	_ = json.Unmarshal([]byte(textOf(fields)), &converted)
	return converted
}
