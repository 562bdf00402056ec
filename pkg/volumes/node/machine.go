package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/node/payload"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// secretsTimeout limits the request for the secrets of a job, for which a server checks its bucket.
const secretsTimeout = time.Minute

// Machine is what jobs need to know about this machine.
type Machine struct {
	Name     string
	Paths    config.Paths
	CAFile   string
	Identity pki.Files // of the node, which servers have even without an agent
	// ServerURL returns where this machine reaches a server.
	ServerURL func(name string) (string, error)
	// Servers returns the names of all servers.
	Servers func() ([]string, error)
	// Restic starts restic.
	Restic restic.Program
	// Exec runs a hook.
	Exec func(context.Context, hook.Hook) error
	// Cgroups is where the cgroup file systems are mounted.
	Cgroups string
	// API returns a client with the rights of the node.
	API func() (kubernetes.Interface, error)

	nodePath string // of the directory that a job or a sweeper is for
}

func (m Machine) storage() volumedir.Storage {
	return volumedir.At(m.Paths.LocalStorage).In(m.nodePath)
}

// MachineOf returns the Machine with a configuration.
func MachineOf(cfg config.Config) Machine {
	paths := cfg.Paths()
	return Machine{
		Name: cfg.Node.Name, Paths: paths, CAFile: pki.CAFiles(paths, pki.ServerCA).Cert, Identity: pki.FilesOf(paths, pki.Kubelet),
		Exec: execThrough(paths.ContainerdSocket), Cgroups: "/sys/fs/cgroup",
		API:     func() (kubernetes.Interface, error) { return kubeclient.New(pki.KubeconfigOf(paths, pki.Kubelet)) },
		Restic:  func(ctx context.Context) ([]string, func(), error) { return payload.Restic(ctx, paths.Bin) },
		Servers: func() ([]string, error) { return serversOf(cfg) },
		ServerURL: func(name string) (string, error) {
			if name == cfg.Node.Name {
				return pki.ServerURL(cfg), nil
			}
			known, _, err := membership.Read(paths)
			if err != nil {
				return "", err
			}
			i := slices.IndexFunc(known.Servers, func(s membership.Server) bool { return s.Name == name })
			if i < 0 {
				return "", fmt.Errorf("%s is not a server of the cluster", name)
			}
			return "https://" + known.Servers[i].API, nil
		},
	}
}

// open returns the repository of a target, and the pods to prepare for a backup.
func (t *task) open(ctx context.Context, at job.Target) (restic.Repository, []hook.Plan, error) {
	r := restic.Repository{Program: t.Restic, CAFile: t.CAFile, Urgent: t.Urgent, Progress: t.progress}
	server, err := t.ServerURL(at.Location.Server)
	if err != nil {
		return r, nil, fmt.Errorf("reach the backups: %w", err)
	}
	for _, file := range []string{t.Identity.Cert, t.Identity.Key} {
		pem, err := os.ReadFile(file)
		if err != nil {
			return r, nil, fmt.Errorf("read node certificate: %w", err)
		}
		r.Identity = append(append(r.Identity, pem...), '\n')
	}
	r.URL = "rest:" + server + repository.Path + at.Repository + "/" + at.Grant + "/"
	s, err := fetchSecrets(ctx, r)
	if err != nil {
		return r, nil, fmt.Errorf("open backups through server %s: %w", at.Location.Server, err)
	}
	r.Password = s.Password
	if disk.Check(filepath.Dir(t.Paths.VolumeCache), 0) == nil { // a node with a full disk needs its backup most
		r.CacheDir = t.Paths.VolumeCache
	}
	return r, s.Pods, nil
}

// clientOf returns a client for the endpoint of a repository.
func clientOf(r restic.Repository) (peer.Client, error) {
	ca, err := os.ReadFile(r.CAFile)
	if err != nil {
		return peer.Client{}, err
	}
	own, err := tls.X509KeyPair(r.Identity, r.Identity)
	if err != nil {
		return peer.Client{}, err
	}
	settings, err := pki.ClientTLS(ca, own)
	if err != nil {
		return peer.Client{}, err
	}
	return peer.New(strings.TrimPrefix(r.URL, "rest:"), settings, secretsTimeout), nil
}

func fetchSecrets(ctx context.Context, r restic.Repository) (s repository.Secrets, err error) {
	client, err := clientOf(r)
	if err != nil {
		return s, err
	}
	err = client.Call(ctx, http.MethodGet, repository.SecretsFile, nil, &s)
	if errors.Is(err, peer.ErrNotFound) {
		return s, fmt.Errorf("%w: %w", repository.ErrMissing, err)
	}
	return s, err
}
