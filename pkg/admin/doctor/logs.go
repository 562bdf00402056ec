package doctor

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Limits of the logs in a report.
const (
	logTimeout = 4 * time.Second
	maxLogs    = 20
	logsPerPod = 2
	// Some lines are empty or frames of a stack, so more are read than shown.
	readLines, readBytes int64 = 200, 1 << 20
)

// Log has the last lines that a container wrote.
type Log struct {
	Pod       string   `json:"pod"`
	Container string   `json:"container"`
	Lines     []string `json:"lines"`
	Err       string   `json:"error,omitempty"` // why they could not be read
}

// logSource is a run of a container.
type logSource struct {
	namespace, pod, container string
	previous                  bool
}

// withLog returns the finding with the log of a container as its evidence: that of its last run if it has crashed.
func (f Finding) withLog(p *corev1.Pod, s corev1.ContainerStatus, crashed bool) Finding {
	previous := crashed && s.State.Running != nil && s.LastTerminationState.Terminated != nil
	f.logs = append(slices.Clone(f.logs), logSource{namespace: p.Namespace, pod: p.Name, container: s.Name, previous: previous})
	return f
}

// withLogsOf returns the finding with the logs of the containers of a pod that have failed, or else of
// its first ones.
func (f Finding) withLogsOf(p *corev1.Pod) Finding {
	chosen := slices.DeleteFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), func(s corev1.ContainerStatus) bool {
		return s.State.Terminated == nil || s.State.Terminated.ExitCode == 0
	})
	if len(chosen) == 0 {
		chosen = p.Status.ContainerStatuses
	}
	for _, s := range chosen[:min(len(chosen), logsPerPod)] {
		f = f.withLog(p, s, false)
	}
	return f
}

// AddLogs adds the last log lines of the containers that the findings are about. It works on a server.
// With a user, it adds only those that this user may read. Logs are the text of applications, so
// Diagnose never has them, and neither do alerts and support bundles.
func (r Report) AddLogs(ctx context.Context, cfg config.Config, user rest.ImpersonationConfig) error {
	client, err := objects.ConnectAs(cfg, user)
	if err != nil {
		return err
	}
	r.addLogs(ctx, client.Kube)
	return nil
}

// AddLogs adds the log lines that the user may read to a report about what the user sees.
func (v Visible) AddLogs(ctx context.Context, r Report) { r.addLogs(ctx, v.client.Kube) }

func (r Report) addLogs(ctx context.Context, client kubernetes.Interface) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	var reading sync.WaitGroup
	left := maxLogs
	for i := range r.Findings {
		f := &r.Findings[i]
		left -= len(f.logs)
		if len(f.logs) == 0 || left < 0 {
			continue
		}
		reading.Go(func() {
			for _, from := range f.logs {
				log, allowed := readLog(ctx, client, from)
				if log.Err != "" { // the container may have started or ended since it was listed
					from.previous = !from.previous
					log, allowed = readLog(ctx, client, from)
				}
				if allowed {
					f.Logs = append(f.Logs, log)
				}
			}
		})
	}
	reading.Wait()
}

func readLog(ctx context.Context, client kubernetes.Interface, from logSource) (log Log, allowed bool) {
	log = Log{Pod: from.pod, Container: from.container, Lines: []string{}}
	options := corev1.PodLogOptions{Container: from.container, Previous: from.previous, TailLines: new(readLines), LimitBytes: new(readBytes)}
	text, err := client.CoreV1().Pods(from.namespace).GetLogs(from.pod, &options).DoRaw(ctx)
	switch {
	case apierrors.IsForbidden(err):
		return Log{}, false
	case err != nil:
		log.Err = requestCause(err.Error())
	case bytes.HasPrefix(text, []byte("unable to retrieve container logs for ")): // the kubelet writes that
		log.Err = "the container has just been replaced"
	default:
		log.Lines = lastLines(string(text))
	}
	return log, true
}

func (l Log) print(t printable.Table) {
	name := "log of " + l.Pod + ", container " + l.Container
	switch {
	case l.Err != "":
		t.Row("", "", name+": could not be read: "+l.Err)
	case len(l.Lines) == 0:
		t.Row("", "", name+": empty")
	default:
		t.Row("", "", name+":")
	}
	for _, line := range l.Lines {
		t.Row("", "", "| "+line)
	}
}

// logsKey tells findings apart that have the same cause, but show different logs.
func (f Finding) logsKey() string {
	if len(f.logs) == 0 {
		return ""
	}
	return " " + f.logs[0].namespace + "/" + f.logs[0].pod
}
