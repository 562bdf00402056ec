//go:build e2e

package tests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kelp-project/kelp/tests/hosts"
)

// Paths on a host with the default configuration.
const (
	dataDir      = "/var/lib/kelp"
	imagesDir    = dataDir + "/images"
	manifestsDir = dataDir + "/server/manifests"
	kubeconfig   = "/etc/kelp/kubeconfig.yaml"
)

// Limits for conditions, several times what they take on an idle machine with two cores.
const (
	soon  = 30 * time.Second // what kelp does within seconds
	podUp = 60 * time.Second // a pod with an image that is already on the node
	ready = 90 * time.Second // a server with its packaged components
)

// server is a host with kelp installed.
type server struct {
	*hosts.Host
}

// boot boots a host with kelp installed as a server, but not started.
func boot(ctx context.Context, spec hosts.Spec, config string) (*server, error) {
	return bootAs(ctx, spec, "server", config)
}

func bootAs(ctx context.Context, spec hosts.Spec, command, config string) (*server, error) {
	spec.Bind = map[string]string{hosts.KelpPath: env.binary}
	h, err := env.lab.Boot(ctx, spec)
	if err != nil {
		return nil, err
	}
	return &server{h}, h.InstallKelp(ctx, command, config)
}

// ownServer boots a host for one test, with kelp installed as a server, but not started.
func ownServer(t *testing.T, spec hosts.Spec, config string) *server {
	t.Helper()
	return ownHost(t, spec, "server", config)
}

// withGateway is a configuration for scenarios that need the gateway.
const withGateway = "gateway: {accessLog: true}\n"

// saveCPU changes two defaults on the host of a scenario, because CPU time limits the speed of the
// tests. The shared server, the installed hosts and the virtual machine keep them.
//
// kelp collects garbage less often. A server that creates a cluster has no gateway, unless its
// configuration has settings for it.
func (s *server) saveCPU(t *testing.T, command, config string) {
	t.Helper()
	s.write(t, "/etc/kelp/kelp.env", "GOGC=300\n")
	if command == "server" && !strings.Contains(config, "server: ") && !strings.Contains(config, "gateway: ") {
		s.write(t, "/etc/kelp/config.yaml.d/test.yaml", "disable+: [gateway]\n")
	}
}

// ownHost is like ownServer for the command server or agent.
func ownHost(t *testing.T, spec hosts.Spec, command, config string) *server {
	t.Helper()
	s, err := bootAs(t.Context(), spec, command, config)
	if s != nil {
		s.stopAfter(t)
	}
	if err != nil {
		t.Fatal(err)
	}
	s.saveCPU(t, command, config)
	if err := s.CopyIn(t.Context(), env.archive, imagesDir+"/web.tar"); err != nil {
		t.Fatal(err)
	}
	return s
}

// stopAfter stops the host at the end of the test, and prints its state if the test failed.
func (s *server) stopAfter(t *testing.T) {
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
		defer cancel()
		if err := s.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	s.dumpOnFailure(t)
}

func (s *server) dumpOnFailure(t *testing.T) {
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
		defer cancel()
		var dump bytes.Buffer
		s.Dump(ctx, &dump)
		t.Log(dump.String())
		s.keepLogs(ctx, t, dump.Bytes())
	})
}

// start starts kelp and waits until it is ready.
func (s *server) start(t *testing.T) time.Duration {
	t.Helper()
	took, err := s.StartKelp(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return took
}

// stopKelp stops kelp with systemctl and returns how long that took.
func (s *server) stopKelp(t *testing.T) time.Duration {
	t.Helper()
	took, err := s.StopKelp(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return took
}

// run runs a script on the host and returns its output. The test fails if the script fails.
func (s *server) run(t *testing.T, script string) string {
	t.Helper()
	out, err := s.Shell(t.Context(), script)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(out)
}

var (
	// overloaded matches errors of requests that were too slow, as they occur on a busy machine.
	overloaded = regexp.MustCompile(`(?i)timed out|timeout|deadline exceeded|leader changed|currently unable to handle|too many requests`)
	// alreadyDone matches errors of a repeated request whose first attempt had succeeded.
	alreadyDone = regexp.MustCompile(`\((AlreadyExists|NotFound)\)`)
)

// kubectl runs kelp kubectl and returns its output. It repeats requests that time out. The test
// fails on all other errors.
func (s *server) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	return s.kubectlInput(t, "", args...)
}

func (s *server) kubectlInput(t *testing.T, input string, args ...string) string {
	t.Helper()
	var r hosts.Result
	repeated := false
	hosts.Eventually(t, ready, "kubectl "+strings.Join(args, " "), func(ctx context.Context) (err error) {
		r, err = s.Exec(ctx, input, append([]string{hosts.KelpPath, "kubectl"}, args...)...)
		if err == nil && r.Code != 0 && overloaded.MatchString(r.Stderr) {
			repeated = true
			err = errors.New(r.Stderr)
		}
		return err
	})
	if r.Code != 0 && !(repeated && alreadyDone.MatchString(r.Stderr)) {
		t.Fatalf("kubectl %s on %s: exit status %d: %s", strings.Join(args, " "), s.Name, r.Code, r.Stderr)
	}
	return strings.TrimSpace(r.Stdout)
}

// apply applies manifests with kubectl.
func (s *server) apply(t *testing.T, manifests string) {
	t.Helper()
	s.kubectlInput(t, manifests, "apply", "-f", "-")
}

// pid returns the process ID of kelp.
func (s *server) pid(t *testing.T) string {
	t.Helper()
	return s.run(t, "systemctl show --property=MainPID --value kelp")
}

// pauseKelp stops the process of kelp with SIGSTOP, and resumes it when the test ends or calls
// resume. The systemd watchdog is disabled meanwhile: on a slow machine it would restart kelp.
func (s *server) pauseKelp(t *testing.T) (resume func()) {
	t.Helper()
	s.run(t, "systemctl service-watchdogs no; systemctl kill --signal=STOP --kill-whom=main kelp")
	resume = sync.OnceFunc(func() {
		if _, err := s.Shell(contextOf(t), "systemctl kill --signal=CONT --kill-whom=main kelp; systemctl service-watchdogs yes"); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(resume)
	return resume
}

// makeNamespace creates a namespace and waits until pods can be created in it.
func (s *server) makeNamespace(t *testing.T, name string) {
	t.Helper()
	s.kubectl(t, "create", "namespace", name)
	hosts.Eventually(t, soon, "namespace "+name+" has its service account", func(ctx context.Context) error {
		_, err := s.client(t).CoreV1().ServiceAccounts(name).Get(ctx, "default", metav1.GetOptions{})
		return err
	})
}

// namespace is like makeNamespace, and deletes the namespace at the end of the test.
func (s *server) namespace(t *testing.T, name string) string {
	t.Helper()
	s.makeNamespace(t, name)
	t.Cleanup(func() {
		if err := hosts.Until(contextOf(t), ready, func(ctx context.Context) error {
			_, err := s.Kubectl(ctx, "delete", "namespace", name, "--ignore-not-found", "--wait=false")
			return err
		}); err != nil {
			t.Error(err)
		}
	})
	return name
}

// restConfig returns the administrator's configuration, with connections from inside the host.
func (s *server) restConfig(t *testing.T) *rest.Config {
	t.Helper()
	text, err := s.ReadFile(t.Context(), kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	config, err := clientcmd.RESTConfigFromKubeConfig([]byte(text))
	if err != nil {
		t.Fatalf("parse the administrator's kubeconfig: %v", err)
	}
	config.Dial = s.Dial
	config.QPS = -1
	return config
}

// client returns a client with the administrator's credentials.
func (s *server) client(t *testing.T) kubernetes.Interface {
	t.Helper()
	client, err := kubernetes.NewForConfig(s.restConfig(t))
	if err != nil {
		t.Fatalf("create client: %v", err)
	}
	return client
}

// node returns the only node of the cluster.
func (s *server) node(t *testing.T) *corev1.Node {
	t.Helper()
	client := s.client(t)
	var nodes *corev1.NodeList
	hosts.Eventually(t, soon, "list nodes", func(ctx context.Context) (err error) {
		nodes, err = client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		return err
	})
	if len(nodes.Items) != 1 {
		t.Fatalf("the cluster has %d nodes, want 1: %v", len(nodes.Items), nodes.Items)
	}
	return &nodes.Items[0]
}

func nodeReady(node *corev1.Node) error {
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue {
			return nil
		} else if c.Type == corev1.NodeReady {
			return fmt.Errorf("node is not ready: %s: %s", c.Reason, c.Message)
		}
	}
	return errors.New("node has no Ready condition")
}

// awaitDeployments waits until a namespace has this many Deployments, or more, and all their
// replicas are available.
func (s *server) awaitDeployments(t *testing.T, namespace string, atLeast int, limit time.Duration) {
	t.Helper()
	client := s.client(t)
	hosts.Eventually(t, limit, "deployments in "+namespace+" are available", func(ctx context.Context) error {
		list, err := client.AppsV1().Deployments(namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		if len(list.Items) < atLeast {
			return fmt.Errorf("%d deployments, want %d", len(list.Items), atLeast)
		}
		for i := range list.Items {
			if err := available(&list.Items[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

func available(d *appsv1.Deployment) error {
	want := int32(1)
	if d.Spec.Replicas != nil {
		want = *d.Spec.Replicas
	}
	if d.Status.ObservedGeneration < d.Generation || d.Status.AvailableReplicas < want || d.Status.UpdatedReplicas < want {
		return fmt.Errorf("deployment %s: %d of %d available", d.Name, d.Status.AvailableReplicas, want)
	}
	return nil
}

// awaitPod waits until a pod with these labels is ready, and returns it.
func (s *server) awaitPod(t *testing.T, namespace, selector string, limit time.Duration) *corev1.Pod {
	t.Helper()
	var found *corev1.Pod
	client := s.client(t)
	hosts.Eventually(t, limit, "a pod of "+namespace+"/"+selector+" is ready", func(ctx context.Context) error {
		pods, err := client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
		if err != nil {
			return err
		}
		for i := range pods.Items {
			if podReady(&pods.Items[i]) {
				found = &pods.Items[i]
				return nil
			}
		}
		return fmt.Errorf("none of %d pods is ready", len(pods.Items))
	})
	return found
}

// awaitPodNamed waits until the pod of this name is ready, and returns it.
func (s *server) awaitPodNamed(t *testing.T, namespace, name string, limit time.Duration) *corev1.Pod {
	t.Helper()
	var found *corev1.Pod
	client := s.client(t)
	hosts.Eventually(t, limit, "pod "+namespace+"/"+name+" is ready", func(ctx context.Context) (err error) {
		if found, err = client.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{}); err == nil && !podReady(found) {
			err = errors.New("not ready")
		}
		return err
	})
	return found
}

func podReady(p *corev1.Pod) bool {
	return p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// awaitPage waits until the test application responds at url, over connections made by dial.
func awaitPage(t *testing.T, limit time.Duration, dial func(context.Context, string, string) (net.Conn, error), url string) {
	t.Helper()
	hosts.Eventually(t, limit, "the application responds at "+url, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		body, err := hosts.Get(ctx, dial, url)
		if err == nil && !strings.HasPrefix(body, "hello from ") {
			return fmt.Errorf("got %q", body)
		}
		return err
	})
}

func specNamed(name string) hosts.Spec { return hosts.Spec{Name: name} }

func containsFold(text, part string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(part))
}

// contextOf returns a context for cleanup functions, which run after the test's context is done.
func contextOf(t *testing.T) context.Context { return context.WithoutCancel(t.Context()) }
