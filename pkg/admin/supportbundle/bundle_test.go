package supportbundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// testEvidence returns the evidence of a server with one pod.
func testEvidence(pod corev1.Pod) observe.Evidence {
	cfg := config.Default()
	cfg.Node.Name = "main"
	return observe.Evidence{
		Now: time.Now(), Config: cfg, Server: true, API: observe.API{URL: "https://127.0.0.1:1"}, Certificates: []pki.Status{{Name: "kubelet"}},
		Status:  &localapi.Status{Snapshot: supervisor.Snapshot{Components: []supervisor.Status{{Name: names.Kubelet, State: supervisor.Ready}}}},
		Cluster: objects.Cluster{Pods: []corev1.Pod{pod}},
	}
}

// crashingPod returns a pod whose container has this message in its status.
func crashingPod(message string) corev1.Pod {
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"},
		Spec:       corev1.PodSpec{NodeName: "main", Containers: []corev1.Container{{Name: "c"}}},
		Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
			Name: "c", RestartCount: 7,
			State:                corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff", Message: message}},
			LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 3}},
		}}},
	}
}

func event(kind, reason, message string) corev1.Event {
	return corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}, InvolvedObject: corev1.ObjectReference{Kind: kind, Namespace: "shop", Name: "web"},
		Reason: reason, Message: message, Type: corev1.EventTypeWarning, LastTimestamp: metav1.Now(),
	}
}

func TestRedactPatterns(t *testing.T) {
	t.Parallel()
	const jwt = "eyJhbGciOiJSUzI1NiJ9.eyJzdWIiOiJhYmMifQ.c2lnbmF0dXJl"
	r := newRedactor(nil)
	for text, want := range map[string]string{
		"Authorization: Bearer abcdefgh12345":                                    "Authorization: Bearer (redacted)",
		"got " + jwt + ".":                                                       "got (redacted).",
		"postgres://kelp:s3cr3t@db:5432/kelp":                                    "postgres://(redacted)@db:5432/kelp",
		"mysql://kelp:s3cr3t@tcp(db:3306)/kelp":                                  "mysql://(redacted)@tcp(db:3306)/kelp",
		"kelp:s3cr3t@tcp(db:3306)/kelp":                                          "(redacted)@tcp(db:3306)/kelp",
		"--token=abc --token-file=/root/token":                                   "--token=(redacted) --token-file=/root/token",
		"password: \"two words\" more":                                           "password: \"(redacted)\" more",
		`{"db_password":"x","secretName":"s"}`:                                   `{"db_password":"(redacted)","secretName":"s"}`,
		`{\"password\":\"x\"}`:                                                   `{\"password\":\"(redacted)\"}`,
		"AWS_SECRET_ACCESS_KEY=a/b+c":                                            "AWS_SECRET_ACCESS_KEY=(redacted)",
		"automountServiceAccountToken: true":                                     "automountServiceAccountToken: true",
		"https://10.0.0.1:6443/api?x=a@b":                                        "https://10.0.0.1:6443/api?x=a@b",
		"token kelp1." + strings.Repeat("ab", 32) + ".server.server.SECRET left": "token (redacted) left",
		"-----BEGIN EC PRIVATE KEY-----\nabc\n-----END EC PRIVATE KEY-----\nx":   "(redacted)\nx",
		"node main is ready":                                                     "node main is ready",
	} {
		if got := r.redact(text); got != want && !(strings.Contains(want, `\"(redacted)`) && strings.Contains(got, redacted) && !strings.Contains(got, `\"x`)) {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}

// testSecrets are known secrets in files, settings and objects.
type testSecrets struct {
	token, agentToken, registry, registryAuth, s3, encryption, database, value, lines, env, argument string
}

func newTestSecrets() testSecrets {
	hash := strings.Repeat("ab", 32)
	return testSecrets{
		token: "kelp1." + hash + ".server.server.SERVERTOKENSECRET", agentToken: "kelp1." + hash + ".agent.agent.AGENTTOKENSECRET",
		registry: "registrypa$$word", registryAuth: "authuser:authpassword", s3: "s3/secret+key",
		encryption: "ZW5jcnlwdGlvbmtleQ==", database: "dbpa%24sword", value: `va"lue<&>of a Secret`, lines: "first line of it\nsecond line of it", env: "environmentvalue", argument: "argumentvalue",
	}
}

// writeFiles writes the secrets to files and returns a configuration that refers to them.
func (s testSecrets) writeFiles(t *testing.T) config.Config {
	t.Helper()
	cfg := config.Default()
	dir := t.TempDir()
	cfg.DataDir, cfg.Node.Name = filepath.Join(dir, "kelp"), "main"
	cfg.Token = s.token
	cfg.Containerd.Registries, cfg.S3.CredentialsFile = filepath.Join(dir, "registries.yaml"), filepath.Join(dir, "s3")
	cfg.Datastore.Kind, cfg.Datastore.Endpoint = config.DatastoreExternal, "postgres://kelp:"+s.database+"@127.0.0.1:1/kelp"
	cfg.Args.APIServer = []string{"some-password=" + s.argument}
	p := cfg.Paths()
	for path, text := range map[string]string{
		p.TokenFile: s.token + "\n", p.AgentTokenFile: s.agentToken + "\n",
		cfg.Containerd.Registries: "configs:\n  r.test:\n    auth:\n      password: \"" + s.registry + "\"\n      auth: " + base64.StdEncoding.EncodeToString([]byte(s.registryAuth)) + "\n",
		cfg.S3.CredentialsFile:    "[default]\naws_access_key_id = AKIAKEYID\naws_secret_access_key = " + s.s3 + "\n",
	} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return cfg
}

// log returns a log message with all secrets.
func (s testSecrets) log() string {
	return strings.Join([]string{
		"joining with", s.token, "and", s.agentToken, "or SERVERTOKENSECRET", s.registry, s.registryAuth, "authpassword", s.s3, "AKIAKEYID",
		"postgres://kelp:" + s.database + "@127.0.0.1:1/kelp", "dbpa$sword", s.value, base64.StdEncoding.EncodeToString([]byte(s.value)), s.lines, "12:00 second line of it",
	}, " ")
}

func TestBundleContainsNoSecrets(t *testing.T) {
	t.Parallel()
	s := newTestSecrets()
	pod := crashingPod(s.log())
	pod.Annotations = map[string]string{"kubectl.kubernetes.io/last-applied-configuration": s.env}
	pod.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "A", Value: s.env}, {Name: "B", ValueFrom: &corev1.EnvVarSource{}}}
	pod.Spec.Containers[0].Args = []string{"--db-password=" + s.argument, s.log()}
	e := testEvidence(pod)
	e.Config = s.writeFiles(t)
	e.API = observe.API{URL: "https://127.0.0.1:1", Err: s.log()}
	e.Cluster.Events = []corev1.Event{event("Pod", "Failed", s.log())}
	e.Cluster.Errs = map[string]string{"x": s.log()}
	e.Unit.Exit.Cause = s.log()
	e.Status.Components[0].LastError = s.log()

	for _, name := range []string{"b.tar.gz", "b.tar.zst"} {
		archive := filepath.Join(t.TempDir(), name)
		known := valuesOf([]corev1.Secret{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}, Data: map[string][]byte{"k": []byte(s.value), "l": []byte(s.lines), "n": []byte("kube-system"), "w": []byte("shop"), "role": []byte("server")}}})
		if err := write(t.Context(), archive, e, Extra{Files: map[string]string{"args/etcd.txt": s.log()}}, source{secrets: known}); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(archive); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
		files := unpack(t, archive)
		for _, want := range []string{"report.txt", "report.json", "status.json", "config.yaml", "certificates.json", "objects/pods.json", "args/etcd.txt", "machine/disk.txt", "machine/proc-self-mountinfo"} {
			if files[want] == "" {
				t.Errorf("%s: %s is missing", name, want)
			}
		}
		if !strings.Contains(files["objects/pods.json"], `"name": "web"`) || !strings.Contains(files["objects/pods.json"], `"namespace": "shop"`) {
			t.Errorf("too much was redacted: %s", files["objects/pods.json"])
		}
		for path, text := range files {
			for _, secret := range []string{
				"SERVERTOKENSECRET", "AGENTTOKENSECRET", s.registry, "authpassword", s.s3, "AKIAKEYID", s.database, "dbpa$sword", s.env, s.argument,
				"lue<&>of", `va\"lue`, base64.StdEncoding.EncodeToString([]byte(s.value)), base64.StdEncoding.EncodeToString([]byte(s.registryAuth)), "first line of it", "second line of it",
			} {
				if strings.Contains(text, secret) {
					t.Errorf("%s: %s has %q in it", name, path, secret)
				}
			}
		}
	}
}

func TestBundleRejectsUnknownFormats(t *testing.T) {
	t.Parallel()
	if err := Write(t.Context(), filepath.Join(t.TempDir(), "b.zip"), testEvidence(corev1.Pod{}), Extra{}); err == nil || !strings.Contains(err.Error(), ".tar.zst") {
		t.Errorf("got %v", err)
	}
}

// unpack returns the files of an archive by name, without the top directory.
func unpack(t *testing.T, path string) map[string]string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var r io.Reader
	if strings.HasSuffix(path, ".gz") {
		r, err = gzip.NewReader(bytes.NewReader(data))
	} else {
		r, err = zstd.NewReader(bytes.NewReader(data))
	}
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for archive := tar.NewReader(r); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		_, name, _ := strings.Cut(h.Name, "/")
		files[name] = string(text)
	}
}
