package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// serveLogs returns a client of an API that answers each request for a log with a status and a text.
func serveLogs(t *testing.T, status int, text string) kubernetes.Interface {
	t.Helper()
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/namespaces/shop/pods/web-0/log" || r.URL.Query().Get("container") != "c" {
			t.Errorf("the doctor asks for %s", r.URL)
		}
		w.WriteHeader(status)
		fmt.Fprint(w, text)
	}))
	t.Cleanup(api.Close)
	client, err := kubernetes.NewForConfig(&rest.Config{Host: api.URL})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func printed(t *testing.T, r Report) string {
	t.Helper()
	var out strings.Builder
	if err := r.Print(&out); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestDoctorShowsLogsToThoseWhoMayReadThem(t *testing.T) {
	t.Parallel()
	const log = "starting\n\x1b[31mFATAL\x1b[0m: no database\x1b[2J\n"
	for name, change := range map[string]func(application){
		"crash":        func(a application) { a.crash(0) },
		"failing site": func(a application) { a.answer(allFail) },
		"failed probe": func(a application) {
			running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: ago(time.Hour)}}
			a.stop(0, corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{Name: "c", State: running}}})
		},
	} {
		e := healthy()
		change(addApplication(&e, "web", 1))
		for status, want := range map[int]string{
			http.StatusOK:         `| FATAL: no database\u001b[2J` + "\n",
			http.StatusBadGateway: "log of web-0, container c: could not be read",
			http.StatusForbidden:  "",
		} {
			r := Diagnose(e)
			r.addLogs(t.Context(), objects.Client{Kube: serveLogs(t, status, log)})
			text := printed(t, r)
			if !strings.Contains(text, want) || strings.Contains(text, "log of") != (want != "") {
				t.Errorf("%s, status %d: want %q in\n%s", name, status, want, text)
			}
		}
	}
}

func TestErrorIsNotHiddenByItsStack(t *testing.T) {
	t.Parallel()
	log := "IOException: no such file\n" + strings.Repeat("\tat one.Frame\n\tat other.Frame\n\tat third.Frame\n", 20) + strings.Repeat("GET /health\n\n", 30)
	want := []string{"IOException: no such file", "at one.Frame", "at other.Frame", "GET /health"}
	if got := lastLines(log); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAlertsQuoteNoContainer(t *testing.T) {
	t.Parallel()
	e := healthy()
	addApplication(&e, "web", 1).stop(0, waitingPod("", "RunContainerError", "exec: hunter2").Status)
	if got := fmt.Sprint(surveyOf(e).Problems); !strings.Contains(got, "cannot start") || strings.Contains(got, "hunter2") {
		t.Errorf("the alerts are %s", got)
	}
}

func TestErrorIsNotHiddenByLaterLines(t *testing.T) {
	t.Parallel()
	log := "[ERROR] unknown variable 'mysqlx_port'\n"
	for i := range 30 {
		log += fmt.Sprintf("advice %c\n10.42.0.1 [09:49:%02d] \"GET /\" 200\n", 'A'+i, i)
	}
	got := lastLines(log)
	if len(got) != logLines || !strings.Contains(got[0], "mysqlx_port") || strings.Count(fmt.Sprint(got), "GET") != 1 {
		t.Errorf("got %q", got)
	}
}

func TestFailingSiteNamesServiceThatCannotAnswer(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]string{
		"mysql":          "DB_HOST is mysql, but the namespace shop has no Service mysql",
		"db:3306":        "that Service has no port 3306",
		"db.shop.svc":    "that Service has no ready pod: Deployment shop/db is scaled to 0",
		"db.example.com": "",
		"web":            "",
	} {
		e := healthy()
		addApplication(&e, "db", 0)
		a := addApplication(&e, "web", 1)
		a.answer(allFail)
		a.pod(0).Spec.Containers[0].Env = []corev1.EnvVar{{Name: "DB_HOST", Value: host}}
		text := printed(t, Diagnose(e))
		if !strings.Contains(text, want) || strings.Contains(text, "DB_HOST") != (want != "") {
			t.Errorf("%s: want %q in\n%s", host, want, text)
		}
	}
}
