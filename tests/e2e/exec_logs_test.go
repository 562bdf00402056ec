//go:build e2e

package e2e

import (
	"context"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const echoPod = `
apiVersion: v1
kind: Pod
metadata: {name: talker, namespace: talk, labels: {app: talker}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - {name: web, image: ` + scenario.WebImage + `, imagePullPolicy: Never}
  - {name: echo, image: ` + scenario.WebImage + `, imagePullPolicy: Never, args: [echo], stdin: true, stdinOnce: true}
`

// All requests that stream data work through the API port.
func TestExecLogsAttachPortForwardAndWatch(t *testing.T) {
	s := scenario.SharedServer(t)
	s.Namespace(t, "talk")
	s.Apply(t, echoPod)
	s.AwaitPod(t, "talk", "app=talker", scenario.PodUp)

	t.Run("exec", func(t *testing.T) {
		if got := s.MustKubectl(t, "-n", "talk", "exec", "talker", "-c", "web", "--", "sh", "-c", "echo $((6*7))"); got != "42" {
			t.Errorf("exec printed %q", got)
		}
		r, err := s.Exec(t.Context(), "typed\n", hosts.KelpPath, "kubectl", "-n", "talk", "exec", "-i", "talker", "-c", "web", "--", "sh", "-c", "cat; exit 3")
		if err != nil || r.Stdout != "typed\n" || r.Code != 3 {
			t.Errorf("exec -i: %+v, %v; want the input as output and exit status 3", r, err)
		}
	})
	t.Run("port-forward", func(t *testing.T) { checkPortForward(t, s) })
	t.Run("logs", func(t *testing.T) {
		lines := s.StartKubectl(t, "-n", "talk", "logs", "-f", "talker", "-c", "web")
		scenario.AwaitLine(t, lines, "listening on port 8080")
		s.MustKubectl(t, "-n", "talk", "exec", "talker", "-c", "web", "--", "web", "get", "http://127.0.0.1:8080/followed")
		scenario.AwaitLine(t, lines, "asked for /followed")
	})
	t.Run("attach", func(t *testing.T) {
		// containerd connects the input before the output, so the answer to the first line can be lost.
		out, err := s.Shell(t.Context(), "yes hello | kelp kubectl -n talk attach -i talker -c echo | head -n 1")
		if err != nil || !strings.Contains(out, "you said: hello") {
			t.Errorf("attach printed %q, %v", out, err)
		}
	})
	t.Run("watch", func(t *testing.T) { checkWatch(t, s) })
}

func checkPortForward(t *testing.T, s *scenario.Server) {
	lines := s.StartKubectl(t, "-n", "talk", "port-forward", "pod/talker", "18080:8080")
	scenario.AwaitLine(t, lines, "Forwarding from 127.0.0.1:18080 -> 8080")
	scenario.AwaitPage(t, scenario.Soon, s.Dial, "http://127.0.0.1:18080/")
}

func checkWatch(t *testing.T, s *scenario.Server) {
	ctx, cancel := context.WithTimeout(t.Context(), scenario.Ready)
	defer cancel()
	w, err := s.Client(t).CoreV1().Pods("talk").Watch(ctx, metav1.ListOptions{})
	if err != nil {
		t.Fatalf("watch pods: %v", err)
	}
	defer w.Stop()
	s.MustKubectl(t, "-n", "talk", "label", "pod", "talker", "watched=yes")
	for event := range w.ResultChan() {
		pod, ok := event.Object.(metav1.Object)
		if event.Type == watch.Modified && ok && pod.GetLabels()["watched"] == "yes" {
			return
		}
	}
	t.Error("the watch did not report the change")
}
