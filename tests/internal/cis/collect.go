package cis

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
)

// Evidence is the state of a host.
type Evidence struct {
	// Server is false for an agent, which has only the state of a node.
	Server bool
	// Args are the arguments of the control plane, by component and name.
	Args  map[string]map[string]string
	Files []File
	// Kubelet is the configuration that the kubelet reports.
	Kubelet kubeletConfiguration
	// Listening are the addresses of all open TCP ports.
	Listening []string
	// Anonymous has the HTTP statuses of anonymous requests, by port and path.
	Anonymous map[string]string
	// Provider is the provider that encrypts Secrets.
	Provider string
	// Components are the states of kelp's components, by name.
	Components map[string]string
	// Admins are the bindings of cluster-admin, with their subjects.
	Admins []string
	// Roles are the Roles and ClusterRoles that do not come with Kubernetes.
	Roles []Role
	// Permissions says which packaged components have a permission in kube-system.
	Permissions map[string]map[string]bool
	// Admitted says which test pods the API server accepts.
	Admitted map[string]bool
	Audit    []Event
}

// Role is a role with the resources and verbs of its rules.
type Role struct {
	Name  string
	Words []string
}

// Event is an entry of the audit log.
type Event struct{ Resource, Verb, Level string }

// String returns the event as text, such as "pods/exec get Metadata".
func (e Event) String() string { return e.Resource + " " + e.Verb + " " + e.Level }

// Machine is a running host.
type Machine interface {
	// Shell runs a script and returns its standard output.
	Shell(ctx context.Context, script string) (string, error)
}

// probe is a script, and a function that adds its output to the evidence.
type probe struct {
	script string
	parse  func(*Evidence, string) error
}

// Collect returns the state of a host with this node name. It reads the kubelet's configuration
// through the API server on the host server.
func Collect(ctx context.Context, m, server Machine, node string) (Evidence, error) {
	e := Evidence{Server: m == server, Args: map[string]map[string]string{}, Anonymous: map[string]string{}, Permissions: map[string]map[string]bool{}}
	text, err := server.Shell(ctx, "kelp kubectl get --raw /api/v1/nodes/"+node+"/proxy/configz")
	if err != nil {
		return e, err
	}
	var configz struct {
		Kubelet kubeletConfiguration `json:"kubeletconfig"`
	}
	if err := json.Unmarshal([]byte(text), &configz); err != nil {
		return e, fmt.Errorf("decode kubelet configuration: %w", err)
	}
	e.Kubelet = configz.Kubelet
	e.Kubelet.Kind = "KubeletConfiguration" // marks it as known
	probes := nodeProbes()
	if e.Server {
		probes = append(probes, serverProbes()...)
	}
	for _, p := range probes {
		text, err := m.Shell(ctx, p.script)
		if err == nil {
			err = p.parse(&e, text)
		}
		if err != nil {
			return e, fmt.Errorf("collect the state of %s: %w", node, err)
		}
	}
	return e, nil
}

// listFiles lists the files that the controls are about.
const listFiles = `find /etc/kelp /var/lib/kelp/server /var/lib/kelp/agent/tls /var/lib/kelp/agent/kubeconfigs /var/lib/kelp/agent/cni /var/lib/kelp/agent/kubelet.yaml \
	/run/kelp /etc/systemd/system /usr/lib/systemd/system -maxdepth 4 -not -path '/run/kelp/containerd/*' -printf '%m %u:%g %p\n' 2>/dev/null || true`

func nodeProbes() []probe {
	return []probe{
		{listFiles, parseFiles},
		{"ss -ltnH", func(e *Evidence, text string) error {
			for line := range strings.Lines(text) {
				if fields := strings.Fields(line); len(fields) > 3 {
					e.Listening = append(e.Listening, fields[3])
				}
			}
			return nil
		}},
		{anonymousRequests(":6443/livez", ":6443/api", ":6443/metrics", ":10250/pods", ":10255/pods", ":2379/health"), func(e *Evidence, text string) error {
			for line := range strings.Lines(text) {
				url, status, _ := strings.Cut(strings.TrimSpace(line), " ")
				e.Anonymous[url] = status
			}
			return nil
		}},
	}
}

// anonymousRequests returns a script that prints the HTTP status of each URL.
func anonymousRequests(urls ...string) string {
	return `for url in ` + strings.Join(urls, " ") + `; do
	echo "$url $(curl -sk --max-time 5 -o /dev/null -w '%{http_code}' https://127.0.0.1$url || true)"
done`
}

func parseFiles(e *Evidence, text string) error {
	for line := range strings.Lines(text) {
		fields := strings.SplitN(strings.TrimRight(line, "\n"), " ", 3)
		mode, err := strconv.ParseUint(fields[0], 8, 32)
		if err != nil || len(fields) != 3 {
			return fmt.Errorf("parse file %q", line)
		}
		e.Files = append(e.Files, File{Path: fields[2], Mode: fs.FileMode(mode), Owner: fields[1]})
	}
	return nil
}
