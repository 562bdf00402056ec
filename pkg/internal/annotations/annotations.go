package annotations

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/internal/nearest"
)

// Ignored returns a sentence for each annotation and label of an object that looks like one for kelp,
// and has no effect. The sentences contain text of the object's owner.
func Ignored(kind string, o metav1.Object) []string {
	var found []string
	for _, key := range keysForKelp(o.GetAnnotations()) {
		if reason := whyIgnored(kind, key, o.GetAnnotations()[key]); reason != "" {
			found = append(found, fmt.Sprintf("annotation %s has no effect: %s", key, reason))
		}
	}
	for _, key := range keysForKelp(o.GetLabels()) {
		reason := whyUnknown(key)
		if _, isAnnotation := find(key); isAnnotation {
			reason = "it must be an annotation"
		}
		if reason != "" {
			found = append(found, fmt.Sprintf("label %s has no effect: %s", key, reason))
		}
	}
	return found
}

func keysForKelp(metadata map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(metadata)), func(key string) bool {
		return !strings.HasPrefix(key, "kelp.io/") && !strings.Contains(key, ".kelp.io/")
	})
}

func whyIgnored(kind, key, value string) string {
	a, known := find(key)
	if !known {
		return whyUnknown(key)
	}
	if !slices.Contains(a.kinds, kind) {
		return "kelp reads it only on the kind " + strings.Join(a.kinds, " or ")
	}
	_, err := strconv.ParseBool(value)
	if a.boolean && err != nil {
		return `its value must be "true" or "false"`
	}
	return ""
}

// whyUnknown returns "" for a key that is not one of the annotations for users, but has a meaning.
func whyUnknown(key string) string {
	if slices.Contains(otherKeys, key) {
		return ""
	}
	var names []string
	for _, a := range forUsers {
		names = append(names, nameOf(a.key))
	}
	i := slices.Index(names, nearest.Name(nameOf(key), names))
	if i < 0 {
		return "kelp does not know it"
	}
	return "did you mean " + forUsers[i].key + "?"
}

func nameOf(key string) string {
	_, name, _ := strings.Cut(key, "/")
	return name
}
