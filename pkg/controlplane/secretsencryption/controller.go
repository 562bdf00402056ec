package secretsencryption

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Options are the dependencies of a Controller.
type Options struct {
	// File is the path of the API server's EncryptionConfiguration.
	File string
	// Documents is the cluster's state.
	Documents *state.Store
	// Datastore connects to the datastore.
	Datastore func(urls ...string) (*clientv3.Client, error)
	// LoadedHash returns the Hash of the file that this server's API server has loaded, "" for
	// none.
	LoadedHash func() (string, error)
	// Servers returns the names of the servers with a running API server.
	Servers func(context.Context) ([]string, error)
	// API returns a client of the Kubernetes API.
	API func() (kubernetes.Interface, error)
}

// Controller applies the cluster's State to the API server's file. It is safe for concurrent use.
type Controller struct {
	opts  Options
	state atomic.Pointer[State] // as last applied
}

// New returns a Controller. It does nothing before Ensure, Run or RunLeader.
func New(opts Options) *Controller { return &Controller{opts: opts} }

// Hash returns the hash that the API server reports for a file with this content.
func Hash(text []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(text)) }

// Ensure writes the API server's file before the API server starts. The first server of a cluster
// generates the first key.
func (c *Controller) Ensure(ctx context.Context) error {
	if err := c.ensureKey(ctx); err != nil {
		return err
	}
	s, err := state.Get[State](ctx, c.opts.Documents, document)
	if err != nil {
		return err
	}
	_, err = c.write(s)
	return err
}

// ensureKey generates the first key if there is none. If the datastore already contains Secrets,
// other servers may have to load the key first. If one of them is encrypted, a new key would hide
// that its key is lost.
func (c *Controller) ensureKey(ctx context.Context) error {
	return state.Update(ctx, c.opts.Documents, document, func(s *State) error {
		if s.exists() {
			return nil
		}
		client, err := c.opts.Datastore()
		if err != nil {
			return err
		}
		defer client.Close()
		count := 0
		if err := eachSecret(ctx, client, func(namespace, name string, value []byte) error {
			if count++; bytes.HasPrefix(value, []byte(prefix)) {
				return fmt.Errorf("the Secret %s/%s is encrypted, but the cluster state has no encryption keys: restore a snapshot, or set the encryption-provider-config that encrypted it in args.apiserver", namespace, name)
			}
			return nil
		}); err != nil {
			return err
		}
		name, err := s.add(c.opts.Documents, time.Now())
		if err != nil {
			return err
		}
		if count == 0 {
			s.Write, s.Stage = name, Idle
		} else {
			s.Next, s.Stage = name, Distributing
		}
		return nil
	})
}

// write writes the API server's file and returns its hash.
func (c *Controller) write(s State) (hash string, err error) {
	text, err := s.file(c.opts.Documents)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(c.opts.File), 0o700); err != nil {
		return "", fmt.Errorf("write encryption configuration: %w", err)
	}
	if _, err := atomicfile.WriteIfChanged(c.opts.File, text, 0o600); err != nil {
		return "", fmt.Errorf("write encryption configuration: %w", err)
	}
	c.state.Store(&s)
	return Hash(text), nil
}

// Run updates the file after each change, until ctx ends. A change is applied when the API server
// has loaded the file.
func (c *Controller) Run(ctx context.Context) error {
	return state.Watch(ctx, c.opts.Documents, document, func(ctx context.Context, s State) error {
		if !s.exists() { // the datastore was restored from a snapshot without keys
			return errors.Join(state.ErrPending, c.ensureKey(ctx))
		}
		hash, err := c.write(s)
		if err != nil {
			return err
		}
		loaded, err := c.opts.LoadedHash()
		if err == nil && loaded != hash {
			err = state.ErrPending // the API server checks the file every few seconds
		}
		return err
	})
}

// StatusMessage returns the status on one line.
func (c *Controller) StatusMessage() string {
	if s := c.state.Load(); s != nil {
		return s.message()
	}
	return ""
}

func (s State) message() string {
	switch {
	case s.Stage == Idle && s.Write == "":
		return "Secrets are not encrypted"
	case s.Stage == Idle:
		return "Secrets are encrypted with key " + s.Write
	case s.Stage == Distributing:
		return "distributing key " + s.Next + " to all servers"
	}
	return "re-encrypting Secrets"
}
