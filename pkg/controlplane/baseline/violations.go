package baseline

import (
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	podsecurity "k8s.io/pod-security-admission/admission"
	"k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"
)

// Label lifts the rule for a namespace.
const Label = api.EnforceLevelLabel + "=" + string(api.LevelPrivileged)

var evaluator = sync.OnceValue(func() policy.Evaluator {
	e, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	utilruntime.Must(err) // the checks are constant
	return e
})

// describesPods reports whether pods are made from the objects of a resource.
func describesPods(resource schema.GroupResource) bool {
	return podsecurity.DefaultPodSpecExtractor{}.HasPodSpec(resource) || resource == appsv1.Resource("controllerrevisions")
}

// violations returns how a pod or a workload in its external version violates the level, or "".
func violations(object runtime.Object) (string, *corev1.PodSpec) {
	if revision, isRevision := object.(*appsv1.ControllerRevision); isRevision { // a patch of a StatefulSet, for its older pods
		set := &appsv1.StatefulSet{}
		_ = json.Unmarshal(revision.Data.Raw, set) // other controllers store other things
		object = set
	}
	meta, spec, err := podsecurity.DefaultPodSpecExtractor{}.ExtractPodSpec(object)
	if err != nil || spec == nil { // a ReplicationController can lack a template
		return "", nil
	}
	level := api.LevelVersion{Level: api.LevelBaseline, Version: api.LatestVersion()}
	result := policy.AggregateCheckResults(evaluator().EvaluatePod(level, meta, spec))
	return result.ForbiddenDetail(), spec
}

// violationsOfWrite is like violations for a write that replaces old, which can be nil. It returns "" if the
// write leaves the containers as they are, as a restart or a change of the replicas does. Any other change of a
// privileged pod, such as a new command, gives its privileges to the author.
func violationsOfWrite(object, old runtime.Object) string {
	found, spec := violations(object)
	if found == "" || old == nil {
		return found
	}
	if before, oldSpec := violations(old); before == found && equality.Semantic.DeepEqual(spec, oldSpec) {
		return ""
	}
	return found
}

func isLifted(namespace metav1.Object) bool {
	return namespace.GetLabels()[api.EnforceLevelLabel] == string(api.LevelPrivileged)
}
