package main

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// system is a way to run Kubernetes on one host.
type system interface {
	// install installs it on the host, but does not start it.
	install(ctx context.Context, b *bench, h *hosts.Host) error
	// units returns its systemd units. The last one starts the others.
	units() []string
	// kubeconfig returns the path of the administrator's kubeconfig on the host.
	kubeconfig() string
}

func systemOf(name string) (system, error) {
	switch name {
	case crunSystem:
		return withCrun{kelp{datastore: "sqlite", config: "containerd: {defaultRuntime: crun}\n"}}, nil
	case "kelp-sqlite", releaseSystem:
		return kelp{datastore: "sqlite"}, nil
	case "kelp-etcd":
		return kelp{datastore: "etcd"}, nil
	case "separate":
		return separate{}, nil
	}
	return nil, fmt.Errorf("unknown system %q: kelp-sqlite, kelp-etcd, separate", name)
}

// kelp is the binary under test with a datastore, and more configuration in YAML.
type kelp struct{ datastore, config string }

func (kelp) units() []string    { return []string{"kelp"} }
func (kelp) kubeconfig() string { return "/etc/kelp/kubeconfig.yaml" }

func (k kelp) install(ctx context.Context, b *bench, h *hosts.Host) error {
	if err := h.CopyIn(ctx, b.archive, "/var/lib/kelp/images/web.tar"); err != nil {
		return err
	}
	return h.InstallKelp(ctx, "server", "datastore: {kind: "+k.datastore+"}\n"+k.config)
}

// client returns a client with the administrator's credentials, with connections from inside the
// host.
func client(ctx context.Context, h *hosts.Host, s system) (kubernetes.Interface, *rest.Config, error) {
	text, err := h.ReadFile(ctx, s.kubeconfig())
	if err != nil {
		return nil, nil, err
	}
	config, err := clientcmd.RESTConfigFromKubeConfig([]byte(text))
	if err != nil {
		return nil, nil, fmt.Errorf("parse %s: %w", s.kubeconfig(), err)
	}
	config.Dial = h.Dial
	config.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON // for long lists
	config.QPS = -1
	c, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, nil, fmt.Errorf("create client: %w", err)
	}
	return c, config, nil
}
