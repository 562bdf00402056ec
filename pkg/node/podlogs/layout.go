package podlogs

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

// The kinds that have rules of their own. A kind is always in lower case.
const (
	Pod     = "pod"
	Job     = "job"
	CronJob = "cronjob"
)

var (
	// scheduledJob matches the name of a CronJob with the minute of a run. A node may not read the Job itself.
	scheduledJob = regexp.MustCompile(`^(.+)-[0-9]{8,9}$`)
	validKind    = regexp.MustCompile(`^[a-z0-9]{1,63}$`)
)

func isName(name string) bool { return len(validation.IsDNS1123Subdomain(name)) == 0 }

// workloadOf returns the kind and the name of what a pod belongs to. All pods without one share a workload. The
// author of a pod can write any text into its owners.
func workloadOf(pod *corev1.Pod) (kind, name, job string) {
	owner := metav1.GetControllerOf(pod)
	if owner == nil || !validKind.MatchString(strings.ToLower(owner.Kind)) || !isName(owner.Name) {
		return Pod, "single", ""
	}
	kind = strings.ToLower(owner.Kind)
	deployment, hasHash := strings.CutSuffix(owner.Name, "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	if kind == "replicaset" && hasHash && isName(deployment) {
		return "deployment", deployment, ""
	}
	if run := scheduledJob.FindStringSubmatch(owner.Name); kind == Job && run != nil && len(owner.Name) <= validation.DNS1123LabelMaxLength {
		return CronJob, run[1], owner.Name
	}
	return kind, owner.Name, ""
}

// prefixOf returns the beginning that all paths of the files of a pod have.
func prefixOf(root string, pod *corev1.Pod) string {
	kind, name, job := workloadOf(pod)
	file := fmt.Sprintf("%d_%s_%s_", max(pod.CreationTimestamp.Unix(), 0), pod.UID, job)
	return filepath.Join(root, pod.Namespace, kind, name, pod.Name, file)
}

// keptFile is what the path of a file says.
type keptFile struct {
	path, prefix, pod, container string
	podCreated                   int64
}

func parsePath(path string) (keptFile, bool) {
	dir, name := filepath.Split(path)
	parts := strings.Split(name, "_")
	if len(parts) != 5 {
		return keptFile{}, false
	}
	created, err := strconv.ParseInt(parts[0], 10, 64)
	prefix := dir + strings.Join(parts[:3], "_") + "_"
	return keptFile{path: path, prefix: prefix, pod: filepath.Base(dir), container: parts[3], podCreated: created}, err == nil
}

// patterns returns where the files of a valid query are.
func (q Query) patterns(root string) []string {
	below := func(parts ...string) string { return filepath.Join(root, q.Namespace, filepath.Join(parts...)) }
	own := below(q.Kind, q.Name, "*", "*")
	run := scheduledJob.FindStringSubmatch(q.Name)
	switch {
	case q.Kind == Pod:
		return []string{below("*", "*", q.Name, "*")}
	case q.Kind == Job && run != nil:
		return []string{own, below(CronJob, run[1], "*", "*_*_"+q.Name+"_*")}
	}
	return []string{own}
}
