package kubelet

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	podutil "k8s.io/kubernetes/pkg/api/pod"
	"k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/kubernetes/pkg/apis/core/validation"

	"github.com/kelp-project/kelp/pkg/health"
)

// checkStaticPods returns a problem for each manifest at a path that the kubelet skips. Upstream only
// logs them.
func checkStaticPods(path, node string) error {
	if path == "" {
		return nil
	}
	files, _ := filepath.Glob(filepath.Join(path, "[^.]*")) // the kubelet's pattern
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		files = []string{path}
	}
	var problems []error
	for _, file := range files {
		if err := checkStaticPod(file, node); err != nil {
			problems = append(problems, health.Ignored(file, err.Error(), ""))
		}
	}
	return errors.Join(problems...)
}

// checkStaticPod makes the checks of the kubelet. Its errors have no values, which can be secret.
func checkStaticPod(file, node string) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return errors.New("it is not a regular file")
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	pod, err := decodePod(text)
	if err != nil {
		return err
	}
	pod.Name += "-" + node
	pod.Namespace = cmp.Or(pod.Namespace, metav1.NamespaceDefault)
	pod.Spec.NodeName = node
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
