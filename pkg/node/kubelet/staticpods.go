package kubelet

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	podutil "k8s.io/kubernetes/pkg/api/pod"
	"k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/kubernetes/pkg/apis/core/validation"

	"github.com/kelp-project/kelp/pkg/health"
)

// setAsideEndings keep kelp from reading a file in its other directories. The kubelet reads such a file,
// and kelp must not change that: an upgrade would stop the pod.
var setAsideEndings = []string{".bak", ".disabled"}

// checkStaticPods returns a problem for each manifest at a path that the kubelet skips, or that it runs
// although the user probably does not expect that. Upstream at most logs them.
func checkStaticPods(path, node string) error {
	if path == "" {
		return nil
	}
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		if _, err := readStaticPod(path, node); err != nil {
			return health.Ignored(path, err.Error(), "")
		}
		return nil
	}
	files, _ := filepath.Glob(filepath.Join(path, "[^.]*")) // the kubelet's pattern, and its order
	var problems []error
	filesOf := map[string][]string{} // by namespace/name of the pod
	for _, file := range files {
		pod, err := readStaticPod(file, node)
		if err != nil {
			problems = append(problems, health.Ignored(file, err.Error(), ""))
			continue
		}
		name := pod.Namespace + "/" + pod.Name
		filesOf[name] = append(filesOf[name], file)
	}
	for _, name := range slices.Sorted(maps.Keys(filesOf)) {
		problems = append(problems, checkFilesOfPod(name, filesOf[name]))
	}
	return errors.Join(problems...)
}

// checkFilesOfPod returns a problem if a pod has several files, or a file that looks set aside. Of
// several files, the kubelet uses the last one each time it lists the directory.
func checkFilesOfPod(pod string, files []string) error {
	used, overridden := files[len(files)-1], files[:len(files)-1]
	problem := health.Problem{Code: health.StaticPodLeftover, Object: used}
	ending := filepath.Ext(used)
	switch {
	case len(overridden) > 0:
		problem.Cause = fmt.Sprintf("several files define the static pod %s: the kubelet uses %s, and ignores %s", pod, used, strings.Join(overridden, " and "))
		problem.Remedy = "keep one of these files; move the others out of the directory, or start their names with a dot"
	case slices.Contains(setAsideEndings, strings.ToLower(ending)):
		problem.Cause = fmt.Sprintf("the kubelet runs the static pod %s from %s, although the name ends in %s", pod, used, ending)
		problem.Remedy = "to stop the pod, move the file out of the directory, or start its name with a dot; to keep the pod, remove the ending, which restarts it"
	default:
		return nil
	}
	return problem
}

// readStaticPod returns the pod of a file, with the name that it has in the API. Its errors have no
// values, which can be secret.
func readStaticPod(file, node string) (*core.Pod, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	pod, err := decodePod(text)
	if err != nil {
		return nil, err
	}
	pod.Name += "-" + node
	pod.Namespace = cmp.Or(pod.Namespace, metav1.NamespaceDefault)
	pod.Spec.NodeName = node
	return pod, validateStaticPod(pod)
}

// validateStaticPod makes the checks of the kubelet.
func validateStaticPod(pod *core.Pod) error {
	options := podutil.GetValidationOptionsFromPodSpecAndMeta(&pod.Spec, nil, &pod.ObjectMeta, nil)
	if invalid := validation.ValidatePodCreate(pod, options); len(invalid) > 0 {
		return fmt.Errorf("%s: %s; the log of the kubelet has the details", invalid[0].Field, invalid[0].Type)
	}
	_, resource, err := podutil.HasAPIObjectReference(pod)
	if resource != "" {
		return fmt.Errorf("a static pod cannot refer to %s", resource)
	}
	return err
}

func decodePod(text []byte) (*core.Pod, error) {
	text, err := utilyaml.ToJSON(text)
	if err != nil {
		return nil, err
	}
	object, err := runtime.Decode(legacyscheme.Codecs.UniversalDecoder(), text)
	if runtime.IsMissingKind(err) || runtime.IsMissingVersion(err) { // these quote the whole file
		return nil, errors.New("it lacks apiVersion or kind")
	}
	if err != nil {
		return nil, err
	}
	pod, isPod := object.(*core.Pod)
	if !isPod {
		return nil, errors.New("it is not a Pod")
	}
	return pod, nil
}
