//go:build vm

package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func (m *machine) useKubeconfig(text string) {
	m.t.Helper()
	if err := os.WriteFile(filepath.Join(m.dir, "kubeconfig"), []byte(text), 0o600); err != nil {
		m.t.Fatal(err)
	}
}

// tryKubectl runs kubectl outside of the machine.
func (m *machine) tryKubectl(ctx context.Context, input string, args ...string) (string, error) {
	flags := []string{"kubectl", "--kubeconfig=" + filepath.Join(m.dir, "kubeconfig"), "--cache-dir=" + m.dir, "--server=https://" + m.Addresses[6443]}
	var problems strings.Builder
	cmd := exec.CommandContext(ctx, kelpBinary(m.t), append(flags, args...)...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &problems
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, &problems)
	}
	return strings.TrimSpace(string(out)), nil
}

// kubectl repeats a command until it succeeds, because requests to a busy machine time out.
func (m *machine) kubectl(args ...string) (out string) {
	m.t.Helper()
	m.await(fmt.Sprint("kubectl ", args), func(ctx context.Context) (err error) {
		out, err = m.tryKubectl(ctx, "", args...)
		return err
	})
	return out
}

// apply applies manifests without the OpenAPI documents, which take long to generate.
func (m *machine) apply(manifests string) {
	m.t.Helper()
	m.await("apply manifests", func(ctx context.Context) error {
		_, err := m.tryKubectl(ctx, manifests, "apply", "--server-side", "--validate=false", "--filename=-")
		return err
	})
}

// awaitField waits until a field of an object has a value.
func (m *machine) awaitField(object, path, want string) {
	m.t.Helper()
	m.kubectl("wait", "--timeout=100s", "--for=jsonpath={"+path+"}="+want, object)
}

func (m *machine) awaitReady(object string) {
	m.t.Helper()
	m.kubectl("wait", "--timeout=100s", "--for=condition=Ready", object)
}

// visit returns the page at a port of the machine.
func (m *machine) visit(ctx context.Context, scheme string, port int) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+m.Addresses[port], nil)
	if err != nil {
		return "", err
	}
	if scheme == "https" {
		request.Host = "demo.example.com"
	}
	transport := http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{ServerName: request.Host, InsecureSkipVerify: true}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", response.Status, page)
	}
	return string(page), err
}

func (m *machine) applyExample() {
	m.t.Helper()
	m.apply(outside(m.t, "cat", "examples/site.yaml"))
}

// awaitExample waits for the page of examples/site.yaml.
func (m *machine) awaitExample(scheme string, port int) {
	m.t.Helper()
	m.await("visit the site", func(ctx context.Context) error {
		page, err := m.visit(ctx, scheme, port)
		if err == nil && !strings.Contains(page, "Hello from kelp") {
			return fmt.Errorf("the page is %q", page)
		}
		return err
	})
	m.passed("the site responds")
}

// checkInExample compares the output of a script in the pod of examples/site.yaml.
func (m *machine) checkInExample(script, want string) {
	m.t.Helper()
	if got := m.kubectl("exec", "deployment/demo", "--", "sh", "-c", script); got != want {
		m.t.Errorf("%s in a pod: got %q, want %q", script, got, want)
	}
}
