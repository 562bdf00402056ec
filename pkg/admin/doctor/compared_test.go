package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/node/podfiles"
)

// compared is an application with a claim and a ConfigMap, whose pods have run for an hour.
type compared struct {
	application
	t *testing.T
}

func addCompared(t *testing.T, e *observe.Evidence, replicas int32, container string) compared {
	a := compared{addApplication(e, "web", replicas), t}
	e.Cluster.Claims = decoded[[]corev1.PersistentVolumeClaim](t, "[{metadata: {namespace: shop, name: data}, spec: {accessModes: [ReadWriteOnce]}, status: {phase: Bound}}]")
	e.Cluster.Keys = map[objects.Name]objects.Keys{{Kind: objects.ConfigMap, Namespace: "shop", Name: "site"}: {Exists: true, Names: []string{"app.conf"}}}
	volumes := "{name: site, configMap: {name: site}}"
	if strings.Contains(container, "name: data") {
		volumes += ", {name: data, persistentVolumeClaim: {claimName: data}}"
	}
	for i := range int(replicas) {
		p := a.pod(i)
		p.Spec = decoded[corev1.PodSpec](t, "{nodeName: main, restartPolicy: Always, volumes: ["+volumes+"], containers: [{name: c, image: web, "+container+"}]}")
		p.Status.PodIP = "10.42.0.5"
		p.Status.ContainerStatuses[0].State.Running = &corev1.ContainerStateRunning{StartedAt: ago(time.Hour)}
		a.listen(i, "0.0.0.0:80")
	}
	return a
}

func (a compared) sees(c podfiles.Container) {
	a.e.PodFiles.Pods = map[types.UID]podfiles.Pod{a.pod(0).UID: {Containers: map[string]podfiles.Container{"c": c}}}
}

func (a compared) becomeUnready() *corev1.ContainerStatus {
	status := a.pod(0).Status
	status.Conditions[0].Status = corev1.ConditionFalse
	status.ContainerStatuses[0].Ready = false
	a.stop(0, status)
	return &a.pod(0).Status.ContainerStatuses[0]
}

// keepEnding puts the first pod into a crash loop.
func (a compared) keepEnding(after time.Duration, end corev1.ContainerStateTerminated) *corev1.ContainerStatus {
	s := a.becomeUnready()
	end.StartedAt = ago(time.Minute + after)
	end.FinishedAt = ago(time.Minute)
	s.RestartCount = 5
	s.LastTerminationState.Terminated = &end
	s.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	return s
}

func (a compared) failProbe(message string) {
	v := corev1.Event{Reason: "Unhealthy", Message: message, Count: 40, FirstTimestamp: ago(10 * time.Minute), LastTimestamp: ago(time.Minute)}
	v.Namespace = "shop"
	v.InvolvedObject = corev1.ObjectReference{Kind: "Pod", Namespace: "shop", Name: a.pod(0).Name, FieldPath: "spec.containers{c}"}
	a.e.Cluster.Events = append(a.e.Cluster.Events, v)
}

func TestContainerIsComparedWithItsPod(t *testing.T) {
	t.Parallel()
	const (
		onClaim   = "volumeMounts: [{name: data, mountPath: /app}]"
		readyOn81 = "readinessProbe: {httpGet: {port: 81}}"
		liveOn81  = "livenessProbe: {tcpSocket: {port: 81}, periodSeconds: 10, failureThreshold: 3}"
		refused   = " probe failed: dial tcp 10.42.0.5:81: connect: connection refused"
		notFound  = `OCI runtime exec failed: exec failed: unable to start container process: exec: "check -phunter2": executable file not found in $PATH`
		errored   = " probe errored and resulted in unknown state: rpc error: " + notFound
		exited    = "it exited with status 1"
	)
	failed := corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 1}
	killed := corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 137}
	runAgain := func(s *corev1.ContainerStatus) {
		s.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: ago(10 * time.Second)}}
	}
	mounts := func(m podfiles.Mount) map[string]podfiles.Mount { return map[string]podfiles.Mount{"/app": m} }
	hiding := podfiles.Mount{Hidden: []string{"main.js"}, HiddenCount: 1}
	for name, c := range map[string]struct {
		replicas  int32 // 1 if it is not set
		container string
		change    func(compared)
		// cause begins the cause of the only problem or warning, and note is a part of the only note. Empty means none.
		cause, note string
	}{
		"a healthy application": {container: onClaim, change: func(a compared) { a.sees(podfiles.Container{Mounts: mounts(hiding)}) }},
		"a probe on another port": {container: readyOn81, change: func(a compared) {
			a.becomeUnready()
			a.failProbe("Readiness" + refused)
		}, cause: "the readinessProbe of container c uses port 81, but the pod listens only on 80"},
		"a probe of a port on localhost": {container: readyOn81, change: func(a compared) {
			a.becomeUnready()
			a.listen(0, "127.0.0.1:81")
			a.failProbe("Readiness" + refused)
		}, cause: "the readinessProbe of container c uses port 81, and the pod listens on port 81, but only on localhost"},
		"the open port may be that of a sidecar": {container: readyOn81 + "}, {name: proxy", change: func(a compared) {
			a.becomeUnready()
			a.failProbe("Readiness" + refused)
		}, cause: "Readiness probe failed", note: "uses port 81"},
		"a liveness probe on another port": {container: liveOn81, change: func(a compared) {
			runAgain(a.keepEnding(time.Minute, killed))
			a.failProbe("Liveness" + refused)
		}, cause: "the livenessProbe of container c uses port 81"},
		"a crash before the port is open": {container: liveOn81, change: func(a compared) {
			runAgain(a.keepEnding(time.Second, failed))
			a.failProbe("Liveness" + refused)
		}, cause: exited},
		"a probe of an undeclared port between two runs": {container: liveOn81 + ", ports: [{containerPort: 80}]", change: func(a compared) {
			a.keepEnding(time.Minute, killed)
			a.failProbe("Liveness" + refused)
		}, cause: "it exited with status 137", note: "uses port 81, but the container declares only 80"},
		"a probe with an unknown port name": {container: "livenessProbe: {httpGet: {port: htp}}", note: "uses the port htp, but the container has no port"},
		"a liveness probe without its program": {container: "livenessProbe: {exec: {command: [check]}}", change: func(a compared) {
			a.failProbe("(combined from similar events): Liveness" + errored)
		}, note: "runs the program check, which does not exist"},
		"a readiness probe in one item": {container: "readinessProbe: {exec: {command: [check -phunter2]}}", change: func(a compared) {
			a.becomeUnready()
			a.failProbe("Readiness" + errored)
		}, cause: "the readinessProbe of container c runs a program whose name has spaces (check …)"},
		"a probe that prints the error of another program": {container: "readinessProbe: {exec: {command: [sh]}}", change: func(a compared) {
			a.becomeUnready()
			a.failProbe(`Readiness probe failed: exec: "git": executable file not found in $PATH`)
		}, cause: "Readiness probe failed"},
		"an exec that fails for another reason": {container: "readinessProbe: {exec: {command: [check]}}", change: func(a compared) {
			a.becomeUnready()
			a.failProbe(`Readiness probe errored: OCI runtime exec failed: exec failed: chdir to cwd ("/app"): no such file or directory`)
		}, cause: "Readiness probe errored"},
		"options as the command": {container: "command: [--flag]", change: func(a compared) {
			a.keepEnding(0, corev1.ContainerStateTerminated{Reason: "StartError", ExitCode: 128, Message: notFound})
		}, cause: "the command of container c runs an option as its program"},
		"a Service with one wrong port": {container: "args: []", change: func(a compared) {
			a.service().Spec.Ports = append(a.service().Spec.Ports, corev1.ServicePort{Port: 22, TargetPort: intstr.FromInt32(22)})
			a.listen(0, "0.0.0.0:80", "0.0.0.0:2222")
		}, note: "the targetPort is 22, but the pod listens only on 80, 2222"},
		"a Service with an unused port": {container: "args: []", change: func(a compared) {
			a.service().Spec.Ports = append(a.service().Spec.Ports, corev1.ServicePort{Port: 443})
		}},
		"a site on localhost": {container: "args: []", change: func(a compared) {
			a.listen(0, "127.0.0.1:80")
			a.service().Spec.Ports[0].TargetPort = intstr.FromInt32(80)
			a.e.Traffic.Refused[a.endpoints()[0]] = true
		}, cause: "the Service shop/web has the targetPort 80, but pod web-0 listens on port 80, but only on localhost"},
		"a closed host port": {container: "ports: [{containerPort: 25, hostPort: 25}]", note: "the containerPort is 25, but the pod listens only on 80"},
		"data beside an empty claim": {container: onClaim, change: func(a compared) {
			a.sees(podfiles.Container{Mounts: mounts(podfiles.Mount{Empty: true}), Written: []podfiles.Written{{Path: "/data", Bytes: 2048}}})
		}, note: "has written 2.0 KiB to /data, while claim data with the mountPath /app is empty"},
		"data beside a claim that was not read": {container: onClaim, change: func(a compared) {
			a.sees(podfiles.Container{Written: []podfiles.Written{{Path: "/data", Bytes: 2048}}})
		}},
		"a directory over a file": {container: onClaim, change: func(a compared) {
			a.keepEnding(0, corev1.ContainerStateTerminated{}).State.Waiting = &corev1.ContainerStateWaiting{
				Reason: "RunContainerError", Message: `error mounting "/x" to rootfs at "/app": invalid argument`,
			}
			a.sees(podfiles.Container{Mounts: mounts(podfiles.Mount{OverFile: true})})
		}, cause: "claim data with the mountPath /app is a directory, but the image of container c has a file there"},
		"a hidden script": {container: onClaim, change: func(a compared) {
			a.keepEnding(time.Second, failed)
			a.sees(podfiles.Container{Mounts: mounts(podfiles.Mount{HiddenCommand: "/app/main.js"})})
		}, cause: "claim data with the mountPath /app hides the image's file /app/main.js"},
		"hidden files and a crash": {container: onClaim, change: func(a compared) {
			a.keepEnding(time.Second, failed)
			a.sees(podfiles.Container{Mounts: mounts(hiding)})
		}, cause: exited, note: "hides files of the image of container c: main.js"},
		"an empty claim over files": {container: onClaim, change: func(a compared) {
			a.sees(podfiles.Container{Mounts: mounts(podfiles.Mount{Empty: true, Hidden: hiding.Hidden, HiddenCount: 9})})
		}, note: "main.js and more"},
		"a directory of another user": {container: onClaim, change: func(a compared) {
			a.keepEnding(time.Second, failed)
			a.sees(podfiles.Container{Mounts: mounts(podfiles.Mount{Denied: &podfiles.Denied{User: 33, Mode: 0o755}})})
		}, cause: exited, note: "runs as user 33, who cannot write"},
		"a misspelled subPath": {container: "volumeMounts: [{name: site, mountPath: /a, subPath: app.cnf}]", note: "the volume has app.conf"},
		"a right subPath":      {container: "volumeMounts: [{name: site, mountPath: /a, subPath: app.conf}]"},
		"an old file": {container: "args: []", change: func(a compared) {
			a.sees(podfiles.Container{Outdated: []podfiles.Outdated{{File: "/a", Kind: "ConfigMap", Source: "site"}}})
		}, note: "rollout restart deployment/web"},
		"the variable of a Service": {container: "args: []", change: func(a compared) {
			a.keepEnding(time.Second, failed)
			a.sees(podfiles.Container{QuotedLinks: []string{"REDIS_PORT"}})
		}, cause: exited, note: "enableServiceLinks: false"},
		"one replica on a claim": {container: onClaim},
		"two replicas on a claim for many": {replicas: 2, container: onClaim, change: func(a compared) {
			a.e.Cluster.Claims[0].Spec.AccessModes[0] = corev1.ReadWriteMany
		}},
		"two replicas that only read": {replicas: 2, container: "volumeMounts: [{name: data, mountPath: /app, readOnly: true}]"},
		"two replicas on a claim":     {replicas: 2, container: onClaim, note: "with another pod of the same image"},
		"a silent node": {container: onClaim, change: func(a compared) {
			a.e.PodFiles.Errs = map[string]string{"main": "no answer came in time"}
		}, note: "were not checked on main"},
	} {
		e := healthy()
		a := addCompared(t, &e, max(c.replicas, 1), c.container)
		if c.change != nil {
			c.change(a)
		}
		report := Diagnose(e)
		var causes, notes []string
		for _, f := range report.Findings {
			if f.NeedsAttention() {
				causes = append(causes, f.Cause)
			}
			if f.Level == issue.Note {
				notes = append(notes, fmt.Sprint(f.Line(), f.Next))
			}
		}
		if !isOnly(causes, c.cause, strings.HasPrefix) || !isOnly(notes, c.note, strings.Contains) || strings.Contains(printed(t, report), "hunter2") {
			t.Errorf("%s: want the cause %q and the note %q, got:\n%s", name, c.cause, c.note, printed(t, report))
		}
	}
}

func isOnly(list []string, want string, matches func(text, want string) bool) bool {
	if want == "" {
		return len(list) == 0
	}
	return len(list) == 1 && matches(list[0], want)
}
