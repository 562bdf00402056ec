package doctor

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Limits of the logs in a report.
const (
	logTimeout = 4 * time.Second
	maxLogs    = 40
	// Some lines are empty or frames of a stack, so more are read than shown.
	readLines, readBytes int64 = 200, 1 << 20
)

// AddLogs adds the last log lines of the containers that the findings are about. It works on a server.
// With a user, it adds only those that this user may read. Logs are the text of applications, so
// Diagnose never has them, and neither do alerts and support bundles.
func (r Report) AddLogs(ctx context.Context, cfg config.Config, user rest.ImpersonationConfig) error {
	client, err := objects.ConnectAs(cfg, user)
	if err != nil {
		return err
	}
	r.addLogs(ctx, client)
	if user.UserName == "" { // these requests pass no login of a site
		r.addPages(ctx)
	}
	return nil
}

// AddVisibleLogs adds the log lines that the user may read to a report about what the user sees.
func (r Report) AddVisibleLogs(ctx context.Context, v observe.Visible) {
	r.addLogs(ctx, v.Client)
}

func (r Report) addLogs(ctx context.Context, client objects.Client) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	var reading sync.WaitGroup
	left := maxLogs
	for i := range r.Findings {
		f := &r.Findings[i]
		left -= len(f.LogSources)
		if len(f.LogSources) == 0 || left < 0 {
			continue
		}
		reading.Go(func() {
			for _, from := range f.LogSources {
				if from.Kept.Name != "" {
					f.Logs = append(f.Logs, readKeptLog(ctx, client.Config(), from.Kept)...)
					continue
				}
				log, allowed := readLog(ctx, client.Kube, from)
				if log.Err != "" { // the container may have started or ended since it was listed
					from.Previous = !from.Previous
					log, allowed = readLog(ctx, client.Kube, from)
				}
				if allowed {
					f.Logs = append(f.Logs, log)
				}
			}
		})
	}
	reading.Wait()
}

func readLog(ctx context.Context, client kubernetes.Interface, from issue.LogSource) (log issue.Log, allowed bool) {
	log = issue.Log{Pod: from.Pod, Container: from.Container, Lines: []string{}}
	options := corev1.PodLogOptions{Container: from.Container, Previous: from.Previous, TailLines: new(readLines), LimitBytes: new(readBytes)}
	text, err := client.CoreV1().Pods(from.Namespace).GetLogs(from.Pod, &options).DoRaw(ctx)
	switch {
	case apierrors.IsForbidden(err):
		return issue.Log{}, false
	case err != nil:
		log.Err = observe.RequestCause(err.Error())
	case bytes.HasPrefix(text, []byte("unable to retrieve container logs for ")): // the kubelet writes that
		log.Err = "the container has just been replaced"
	default:
		log.Lines = lastLines(string(text))
	}
	return log, true
}

func printLog(t printable.Table, l issue.Log) {
	name := strings.TrimSuffix("log of "+l.Pod+", container "+l.Container, ", container ")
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
