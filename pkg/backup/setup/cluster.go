package setup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// requestTimeout limits a request to another machine.
	requestTimeout = time.Minute
	// applyTimeout is longer than a server needs to find a changed file without inotify.
	applyTimeout = 2 * time.Minute
)

// Cluster sets up backups from one of its servers.
type Cluster struct {
	// Config is the configuration in effect on this server. Apply updates it.
	Config   config.Config
	Progress progress.Func
	Warn     func(string)

	documents *state.Store
	kube      kubernetes.Interface
	peer      peer.Client
	machines  []registry.Machine
	// hasFirst is set by Try if the files of one server have the settings of the cluster.
	hasFirst bool
	// onDataDisk are the servers on which Try has found the directory on a disk of the data.
	onDataDisk []string
	// ownDirs has the setting snapshots.dir that Try has found to remain on each server.
	ownDirs map[string]string
}

// Connect reads the machines of the cluster. The caller sets Progress and Warn.
func Connect(ctx context.Context, cfg config.Config, documents *state.Store) (*Cluster, error) {
	if cfg.Datastore.Endpoint != "" {
		return nil, hint.New("a cluster with an external datastore has no snapshots", "back up the database with its own tools")
	}
	copied, err := drill.Current(cfg.Paths())
	if err != nil {
		return nil, err
	}
	if copied != nil {
		return nil, errors.New("this cluster is a drill, and only reads the backups of the original")
	}
	c := &Cluster{Config: cfg, documents: documents, ownDirs: map[string]string{}}
	kubeconfig := pki.KubeconfigOf(cfg.Paths(), pki.Kelp)
	rest, err := kubeclient.Config(kubeconfig)
	if err != nil {
		return nil, err
	}
	if c.peer, err = peer.ForConfig(rest); err != nil {
		return nil, err
	}
	if c.kube, err = kubeclient.New(kubeconfig); err != nil {
		return nil, err
	}
	all, err := registry.List(ctx, documents)
	c.machines = slices.DeleteFunc(all, func(m registry.Machine) bool { return m.State != registry.Joined })
	return c, err
}

func (c *Cluster) servers() []registry.Machine {
	return slices.DeleteFunc(slices.Clone(c.machines), func(m registry.Machine) bool { return m.Role != registry.Server })
}

func (c *Cluster) bucket(ctx context.Context) (*store.Bucket, error) {
	return store.OpenBucket(ctx, c.Config.S3, func() (kubernetes.Interface, error) { return c.kube, nil })
}

// Current returns the configuration with the settings in the Secret of its bucket, and the CA in that.
func (c *Cluster) Current(ctx context.Context) (cfg config.Config, ca []byte) {
	cfg = c.Config
	b, err := c.bucket(ctx)
	if err == nil { // otherwise there is no bucket, or the user is about to repair it
		cfg.S3, ca = b.Settings()
	}
	return cfg, ca
}

// ask lets a server take a step. Errors name the server.
func (c *Cluster) ask(ctx context.Context, server registry.Machine, step string, p Plan) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if server.API == "" {
		return a, fmt.Errorf("server %s has not finished its first start", server.Name)
	}
	client := c.peer
	if server.Name != c.Config.Node.Name {
		client = client.At(server.API)
	}
	if err := client.Call(ctx, http.MethodPost, Path+step, p, &a); err != nil {
		return a, hint.Wrap(fmt.Errorf("server %s: %w", server.Name, err), "all servers must run, and kelp status shows them")
	}
	if a.Problem != "" {
		return a, hint.New(fmt.Sprintf("server %s: %s", server.Name, a.Problem), a.Hint)
	}
	return a, nil
}

// Try lets each server try a plan. It changes nothing.
func (c *Cluster) Try(ctx context.Context, p Plan) error {
	next, err := p.Into(c.Config)
	if err != nil {
		return err
	}
	place := Place(next)
	if p.hasDirectory() {
		place = next.Snapshots.SharedDir
	}
	for _, server := range c.servers() {
		c.Progress.Stepf("Trying %s on %s", place, server.Name)
		a, err := c.ask(ctx, server, stepTry, p)
		if err != nil {
			return err
		}
		if !a.Joined {
			c.hasFirst = true
		}
		c.ownDirs[server.Name] = a.Dir
		switch {
		case p.hasDirectory() && overrides(a.Dir, place):
			c.Warn(fmt.Sprintf("%s saves its backups in %s, because it has the setting snapshots.dir", server.Name, a.Dir))
		case a.SameDisk:
			c.onDataDisk = append(c.onDataDisk, server.Name)
			c.Warn(fmt.Sprintf("on %s, %s is %s", server.Name, place, store.SameDisk.Describe()))
		}
	}
	return nil
}

// Apply makes all servers use a plan that has passed Try, and waits until they do.
func (c *Cluster) Apply(ctx context.Context, p Plan) error {
	next, err := p.Into(c.Config)
	if err != nil {
		return err
	}
	c.Progress.Step("Applying the settings")
	if next.Snapshots.Volumes && !c.Config.Snapshots.Volumes {
		if err := c.recordRun(ctx, false); err != nil { // If this run is interrupted, the next one finishes it.
			return err
		}
	}
	if p.hasDirectory() {
		if err := c.askAll(ctx, stepMark, p); err != nil {
			return err
		}
	}
	if err := c.write(ctx, p); err != nil {
		return err
	}
	for _, server := range c.servers() {
		if err := c.confirm(ctx, server, p.Settings); err != nil {
			return err
		}
	}
	if p.hasDirectory() {
		if err := c.switchToDirectory(ctx); err != nil {
			return err
		}
		next.Snapshots.Dir = c.ownDirs[next.Node.Name]
	}
	c.Config = next
	return c.recordRun(ctx, true)
}

// askAll lets one server after another take a step.
func (c *Cluster) askAll(ctx context.Context, step string, p Plan) error {
	for _, server := range c.servers() {
		if _, err := c.ask(ctx, server, step, p); err != nil {
			return err
		}
	}
	return nil
}

// confirm waits until a server runs with some settings.
func (c *Cluster) confirm(ctx context.Context, server registry.Machine, settings map[string][]string) error {
	return poll.Until(ctx, applyTimeout, func(context.Context) error {
		_, err := c.ask(ctx, server, stepConfirm, Plan{Settings: settings})
		return err
	})
}

func (c *Cluster) write(ctx context.Context, p Plan) error {
	ctx, cancel := context.WithTimeout(ctx, applyTimeout)
	defer cancel()
	if err := p.storeKeys(ctx, c.kube); err != nil {
		return err
	}
	if err := c.askAll(ctx, stepWrite, Plan{Settings: p.Settings}); err != nil {
		return err
	}
	if c.hasFirst {
		return nil
	}
	shared := map[string][]string{}
	for flag, values := range p.Settings {
		if f, _ := config.FieldByFlag(flag); f.Scope == "cluster" {
			shared[f.Path] = values
		}
	}
	return settings.Change(ctx, c.Config, c.documents, shared)
}
