package podlogs

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/config"
)

var midnight = time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)

func minute(n int) time.Time { return midnight.Add(time.Duration(n) * time.Minute) }

// node does what the kubelet and the runtime do to the files of logs.
type node struct {
	*Keeper
	t       *testing.T
	kubelet Kubelet
	pods    []*corev1.Pod
}

func newNode(t *testing.T) *node {
	t.Parallel()
	n := &node{Keeper: NewKeeper(config.Config{}), t: t}
	n.kubelet = Kubelet{LogDir: filepath.Join(t.TempDir(), "pods"), Pods: func() []*corev1.Pod { return n.pods }}
	n.Attach(n.kubelet)
	return n
}

func (n *node) must(errs ...error) {
	n.t.Helper()
	if err := errors.Join(errs...); err != nil {
		n.t.Fatal(err)
	}
}

// start starts a pod NAMESPACE/NAME with an owner KIND/NAME at a minute, and returns its log file.
func (n *node) start(name, owner string, created int) string {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{UID: uuid.NewUUID(), CreationTimestamp: metav1.NewTime(minute(created))}}
	pod.Namespace, pod.Name, _ = strings.Cut(name, "/")
	pod.Labels = map[string]string{"pod-template-hash": "5d4f"}
	kind, ownerName, _ := strings.Cut(owner, "/")
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: ownerName, Controller: new(true)}}
	n.pods = append(n.pods, pod)
	file := filepath.Join(n.kubelet.dirOf(pod), "main", "0.log")
	n.must(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, nil, 0o640), n.Keep(file, false))
	return file
}

func (n *node) write(file string, at int, entry string) {
	log, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
	n.must(err)
	_, err = fmt.Fprintf(log, "%s %s\n", minute(at).Format(time.RFC3339Nano), entry)
	n.must(err, log.Close(), os.Chtimes(file, minute(at), minute(at)))
}

// remove deletes the pod of a file. The kubelet forgets it before it deletes its logs.
func (n *node) remove(file string) {
	dir := filepath.Dir(filepath.Dir(file))
	n.pods = slices.DeleteFunc(n.pods, func(p *corev1.Pod) bool { return n.kubelet.dirOf(p) == dir })
	n.must(n.Keep(dir, true), os.RemoveAll(dir))
}

func (n *node) expect(q Query, want string) {
	n.t.Helper()
	response := httptest.NewRecorder()
	n.ServeHTTP(response, httptest.NewRequestWithContext(n.t.Context(), http.MethodGet, "/?"+q.Encode(), nil))
	var got []string
	for line := range Decode(response.Body) {
		got = append(got, line.Pod+":"+line.Text[:min(len(line.Text), 20)]+line.Missing)
	}
	if strings.Join(got, " ") != want {
		n.t.Errorf("%s: got %q, want %q", q.Encode(), got, want)
	}
}

func TestLinesOfRunningAndDeletedPodsComeInTheOrderOfTime(t *testing.T) {
	n := newNode(t)
	old, current := n.start("shop/a", "ReplicaSet/web-5d4f", 0), n.start("shop/b", "ReplicaSet/web-5d4f", 2)
	n.write(n.start("other/a", "ReplicaSet/web-5d4f", 0), 1, "stdout F foreign")
	n.write(old, 1, "stdout F one")
	n.must(n.Keep(old, false), os.Rename(old, old+".20270102-000200"))
	n.write(old, 3, "stdout P th")
	n.write(old, 3, "stderr F three")
	n.write(old, 4, "stdout F en")
	n.write(current, 2, "stdout F two")
	n.write(current, 5, "stdout P unended")
	n.remove(old)

	web := Query{Namespace: "shop", Kind: "deployment", Name: "web"}
	n.expect(web, "a:one b:two a:three a:then b:unended")
	n.expect(Query{Namespace: "shop", Kind: Pod, Name: "a", Since: minute(2), Until: minute(3)}, "a:three")
	web.CreatedSince = minute(1)
	n.expect(web, "b:two b:unended")
}

func TestRunsBelongToTheirCronJob(t *testing.T) {
	n := newNode(t)
	for i, job := range []string{"report-29000001", "report-29000002", "report-2"} {
		file := n.start(fmt.Sprint("shop/p", i), "Job/"+job, i)
		n.write(file, i, "stdout F done")
		n.remove(file)
	}
	n.expect(Query{Namespace: "shop", Kind: CronJob, Name: "report"}, "p0:done p1:done")
	n.expect(Query{Namespace: "shop", Kind: Job, Name: "report-29000002"}, "p1:done")
	n.expect(Query{Namespace: "shop", Kind: Job, Name: "report-2"}, "p2:done")
}

func TestNamesCannotLeaveTheirNamespace(t *testing.T) {
	n := newNode(t)
	n.write(n.start("shop/a", "Deployment/../../bank/deployment/web", 0), 1, "stdout F forged")
	n.expect(Query{Namespace: "bank", Kind: "deployment", Name: "web"}, "")
	n.expect(Query{Namespace: "shop", Kind: Pod, Name: "a"}, "a:forged")
	for _, q := range []Query{{Namespace: "*", Kind: Pod, Name: "a"}, {Namespace: "shop", Kind: "..", Name: "a"}, {Namespace: "shop", Kind: Pod, Name: "../a"}} {
		if q.Validate() == nil {
			t.Errorf("%+v is valid", q)
		}
	}
}

func TestNoisyApplicationDisplacesOnlyItsOwnLogs(t *testing.T) {
	n := newNode(t)
	add := func(pod, owner string, at int, text string) {
		file := n.start(pod, owner, at)
		n.write(file, at, "stdout F "+text)
		n.remove(file)
	}
	add("shop/expired", "StatefulSet/db", -8*24*60, "old")
	add("shop/db", "StatefulSet/db", 0, "quiet")
	add("blog/db", "StatefulSet/db", 0, "quiet")
	for i := range 30 {
		add(fmt.Sprint("shop/n", i), fmt.Sprint("Job/noisy-", i), 1+i, "noise")
	}
	n.write(n.start("shop/live", "StatefulSet/live", 0), 0, "stdout F running")
	db := Query{Namespace: "shop", Kind: "statefulset", Name: "db"}

	used, err := n.sweep(n.kubelet.root(), room{limit: 10 * minCost, isShort: func() bool { return false }}, minute(60))
	if err != nil || used != 9*minCost {
		t.Errorf("got %d, %v", used, err)
	}
	n.expect(db, "db:quiet")
	n.expect(Query{Namespace: "blog", Kind: Pod, Name: "db"}, "db:quiet")

	_, err = n.sweep(n.kubelet.root(), room{limit: maxBytes, isShort: func() bool { return true }}, minute(60))
	n.must(err)
	n.expect(db, "")
	n.expect(Query{Namespace: "shop", Kind: Pod, Name: "live"}, "live:running")
	if left, _ := filepath.Glob(n.kubelet.root() + "/*/*"); len(left) != 1 {
		t.Errorf("these directories are left: %v", left)
	}
}

func TestBrokenResponseIsNotTakenForAWholeOne(t *testing.T) {
	t.Parallel()
	lines := slices.Collect(Decode(strings.NewReader(`{"text": "first"}` + "\n")))
	if len(lines) != 2 || lines[0].Text != "first" || lines[1].Missing == "" {
		t.Errorf("got %+v", lines)
	}
}
