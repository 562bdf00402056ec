package versions

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

var resources = []string{
	"persistentvolumeclaims", "pods", "deployments", "replicasets", "replicationcontrollers", "statefulsets", "daemonsets", "cronjobs", "jobs",
}

// Needs reports whether Compare reads an object.
func Needs(r objects.Ref) bool { return r.Group == "" && slices.Contains(resources, r.Resource) }

// source is a pod, or the pod template of a controller.
type source struct {
	objects.Entry
	owner     *metav1.OwnerReference
	spec      corev1.PodSpec
	templates []corev1.PersistentVolumeClaim // of a StatefulSet
	ended     bool                           // it starts no more containers
}

// state is the claims and the sources of pods of one namespace, at one time.
type state struct {
	claims  []Claim
	sources map[objects.Entry]source
}

// statesOf groups objects by namespace. It skips those that cannot be decoded.
func statesOf(list []objects.Object) map[string]state {
	states := map[string]state{}
	for _, o := range list {
		if !Needs(o.Ref) || o.Err != nil {
			continue
		}
		typed := o.Typed()
		in, found := states[o.Namespace]
		if !found {
			in.sources = map[objects.Entry]source{}
		}
		if claim, is := typed.(*corev1.PersistentVolumeClaim); is {
			in.claims = append(in.claims, Claim{Namespace: o.Namespace, Name: o.Name, UID: claim.UID, Volume: claim.Spec.VolumeName})
		} else {
			s := sourceOf(typed)
			s.Entry, s.owner = o.Entry(), metav1.GetControllerOf(o)
			in.sources[s.Entry] = s
		}
		states[o.Namespace] = in
	}
	return states
}

func sourceOf(object any) (s source) {
	switch o := object.(type) {
	case *appsv1.Deployment:
		s.spec = o.Spec.Template.Spec
	case *appsv1.ReplicaSet:
		s.spec = o.Spec.Template.Spec
	case *appsv1.DaemonSet:
		s.spec = o.Spec.Template.Spec
	case *appsv1.StatefulSet:
		s.spec, s.templates = o.Spec.Template.Spec, o.Spec.VolumeClaimTemplates
	case *corev1.ReplicationController:
		if o.Spec.Template != nil {
			s.spec = o.Spec.Template.Spec
		}
	case *batchv1.CronJob:
		s.spec = o.Spec.JobTemplate.Spec.Template.Spec
	case *batchv1.Job:
		s.spec = o.Spec.Template.Spec
		for _, c := range o.Status.Conditions {
			final := c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed
			if final && c.Status == corev1.ConditionTrue {
				s.ended = true
			}
		}
	case *corev1.Pod:
		s.spec = o.Spec
		s.ended = o.DeletionTimestamp != nil || o.Status.Phase == corev1.PodSucceeded || o.Status.Phase == corev1.PodFailed
	}
	return s
}

// writableVolumes returns the names under which the pods can write to a claim.
func (s source) writableVolumes(claim string) (names []string) {
	for _, v := range s.spec.Volumes {
		if c := v.PersistentVolumeClaim; c != nil && c.ClaimName == claim && !c.ReadOnly {
			names = append(names, v.Name)
		}
	}
	for _, t := range s.templates {
		ordinal, found := strings.CutPrefix(claim, t.Name+"-"+s.Name+"-")
		if _, err := strconv.ParseUint(ordinal, 10, 32); found && err == nil {
			names = append(names, t.Name)
		}
	}
	return names
}

func (s source) containers() []corev1.Container {
	return slices.Concat(s.spec.InitContainers, s.spec.Containers)
}

// writing returns the containers that can write to a claim.
func (s source) writing(claim string) (list []corev1.Container) {
	volumes := s.writableVolumes(claim)
	if len(volumes) == 0 {
		return nil
	}
	for _, c := range s.containers() {
		mounts := slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return !m.ReadOnly && slices.Contains(volumes, m.Name) })
		attaches := slices.ContainsFunc(c.VolumeDevices, func(d corev1.VolumeDevice) bool { return slices.Contains(volumes, d.Name) })
		if mounts || attaches {
			list = append(list, c)
		}
	}
	return list
}
