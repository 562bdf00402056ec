package changes

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// difference is a field with other values in two pod templates. A value is nil if its template lacks the field.
type difference struct {
	// path is as in spec.containers[web].image. Items of lists have their name or their index.
	path     string
	old, new any
}

// compareTemplates returns all differences between two pod templates, images first.
func compareTemplates(old, new *corev1.PodTemplateSpec) []difference {
	before, errOfOld := runtime.DefaultUnstructuredConverter.ToUnstructured(old)
	after, errOfNew := runtime.DefaultUnstructuredConverter.ToUnstructured(new)
	if errOfOld != nil || errOfNew != nil { // no difference would mean a restart
		return []difference{{path: "spec", old: old, new: new}}
	}
	var images, others []difference
	for _, d := range compare("", before, after) {
		if d.isImage() {
			images = append(images, d)
		} else {
			others = append(others, d)
		}
	}
	return append(images, others...)
}

func compare(path string, old, new any) (list []difference) {
	if reflect.DeepEqual(old, new) {
		return nil
	}
	oldMap, _ := old.(map[string]any)
	newMap, _ := new.(map[string]any)
	oldItems, _ := old.([]any)
	newItems, _ := new.([]any)
	switch {
	case len(oldMap)+len(newMap) > 0:
		keys := slices.AppendSeq(slices.Collect(maps.Keys(oldMap)), maps.Keys(newMap))
		slices.Sort(keys)
		for _, key := range slices.Compact(keys) {
			list = append(list, compare(strings.TrimPrefix(path+"."+key, "."), oldMap[key], newMap[key])...)
		}
	case len(oldItems)+len(newItems) > 0:
		list = compareItems(path, oldItems, newItems)
	}
	// A part that was added or removed as a whole is one difference. Labels and annotations are no such parts.
	isWhole := (old == nil || new == nil) && len(list) > 1 && !strings.HasPrefix(path, "metadata")
	if isWhole || len(list) == 0 {
		return []difference{{path: path, old: old, new: new}}
	}
	return list
}

// compareItems returns nothing if it cannot pair the items, or if only their order differs.
func compareItems(path string, old, new []any) (list []difference) {
	oldNames := namesOf(old)
	newNames := namesOf(new)
	areNamed := len(oldNames) == len(old) && len(newNames) == len(new)
	haveSameNames := slices.Equal(slices.Sorted(slices.Values(oldNames)), slices.Sorted(slices.Values(newNames)))
	if areNamed && (haveSameNames || len(old) != len(new)) {
		for i, name := range oldNames {
			if at := slices.Index(newNames, name); at >= 0 {
				list = append(list, compare(path+"["+name+"]", old[i], new[at])...)
			} else {
				list = append(list, difference{path: path + "[" + name + "]", old: old[i]})
			}
		}
		for i, name := range newNames {
			if !slices.Contains(oldNames, name) {
				list = append(list, difference{path: path + "[" + name + "]", new: new[i]})
			}
		}
		return list
	}
	if len(old) != len(new) {
		return nil
	}
	for i := range old {
		key := fmt.Sprint(i)
		if areNamed {
			key = oldNames[i]
		}
		list = append(list, compare(path+"["+key+"]", old[i], new[i])...)
	}
	return list
}

// namesOf returns the different names of the items of a list.
func namesOf(items []any) (names []string) {
	for _, item := range items {
		fields, _ := item.(map[string]any)
		if name, _ := fields["name"].(string); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

const inContainer = `^spec\.(containers|initContainers)\[[^\]]*\]\.`

var (
	imagePath = regexp.MustCompile(inContainer + `image$`)
	// publicPath matches the fields whose values may be shown: images, resources, ports, the paths of probes,
	// and mounts. Any other field can contain a password.
	publicPath = regexp.MustCompile(inContainer + `(image|resources\..*|ports\[.*|volumeMounts\[.*|\w+Probe\.\w+\.(path|port))$` +
		`|^spec\.resources\.|^spec\.volumes\[[^\]]*\]\.(name|persistentVolumeClaim\.claimName|configMap\.name|secret\.secretName|hostPath\.path)$`)
)

func (d difference) isImage() bool { return imagePath.MatchString(d.path) }

// isRestart reports whether kubectl rollout restart has made the difference.
func (d difference) isRestart() bool {
	return d.path == "metadata.annotations.kubectl.kubernetes.io/restartedAt"
}

// describe returns a phrase such as "changed spec.containers[web].image from a to b".
func (d difference) describe(to audience) string {
	isShown := d.isImage() || to == inDoctor && publicPath.MatchString(d.path)
	old := plainValue(d.old)
	new := plainValue(d.new)
	switch {
	case d.old == nil && isShown && new != "":
		return "set " + d.path + " to " + new
	case d.old == nil:
		return "added " + d.path
	case d.new == nil && isShown && old != "":
		return "removed " + d.path + " (was " + old + ")"
	case d.new == nil:
		return "removed " + d.path
	case isShown && old != "" && new != "" && old != new:
		return "changed " + d.path + " from " + old + " to " + new
	}
	return "changed " + d.path
}

// plainValue returns a text, a number or a boolean, and "" for a map or a list. It omits the query of a path.
func plainValue(value any) string {
	switch value.(type) {
	case string, int64, bool:
		text, _, _ := strings.Cut(fmt.Sprint(value), "?")
		return text
	}
	return ""
}
