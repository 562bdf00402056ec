package setup

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Path is the path on API servers below which a Server has its steps. Only servers may use it.
const Path = "/v1-kelp/backup-setup/"

// The steps of a server. Each gets the Plan.
const (
	stepTry     = "try"
	stepWrite   = "write"
	stepConfirm = "confirm"
	// These are for a directory.
	stepMark     = "mark"
	stepRelease  = "release"
	stepDescribe = "describe"
)

// probeTimeout is below the minute after which the API server ends a request.
const probeTimeout = 40 * time.Second

// answer is the result of a step.
type answer struct {
	Problem string `json:"problem,omitempty"`
	Hint    string `json:"hint,omitempty"`
	// Joined is false on the server whose files have the settings of the cluster.
	Joined bool `json:"joined,omitempty"`
	// SameDisk is set if the backups would be on a disk of the data.
	SameDisk bool `json:"sameDisk,omitempty"`
	// Dir is snapshots.dir after the plan, or for stepDescribe the directory in the drop-in, if HasDropIn is set.
	Dir       string `json:"dir,omitempty"`
	HasDropIn bool   `json:"hasDropIn,omitempty"`
}

// Server is the part of one server. The running process does it, because its flags and its proxy count.
type Server struct {
	Source reload.Source
	// Running returns the configuration in effect.
	Running func() config.Config
	Kube    func() (kubernetes.Interface, error)
	// Reconnect drops the clients that have the previous keys.
	Reconnect func()
}

// ServeHTTP takes one step. The caller must check that the client is a server.
func (s Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var p Plan
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, config.MaxFileSize)).Decode(&p); err != nil {
		http.Error(w, "invalid request", http.StatusBadRequest)
		return
	}
	var a answer
	var err error
	switch strings.TrimPrefix(r.URL.Path, Path) {
	case stepTry:
		a, err = s.try(r.Context(), p)
	case stepWrite:
		err = s.write(p)
	case stepConfirm:
		err = s.confirm(p)
	case stepMark:
		err = s.mark(r.Context(), p)
	case stepRelease:
		err = s.release()
	case stepDescribe:
		a, err = s.describe()
	default:
		http.NotFound(w, r)
		return
	}
	if err != nil {
		a = answer{Problem: err.Error(), Hint: hint.Of(err)}
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(a) // the client may have disconnected
}

// change is what a plan means for this server.
type change struct {
	next    config.Config
	to      dropIn
	content []byte
}

func (s Server) dropIn(cfg config.Config) (dropIn, error) {
	known, _, err := membership.Read(cfg.Paths())
	return dropIn{file: filepath.Join(config.DropIns(s.Source.File), dropInName), joined: known.Joined()}, err
}

func (s Server) prepare(p Plan) (c change, err error) {
	cfg, origins, err := s.Source.Load(nil)
	if err != nil {
		return c, fmt.Errorf("its configuration is invalid: %w", err)
	}
	c.to, err = s.dropIn(cfg)
	if err != nil {
		return c, err
	}
	c.next, err = p.Into(cfg)
	if err != nil {
		return c, err
	}
	if err := c.to.checkEffect(config.Diff(cfg, nil, c.next, nil), origins); err != nil {
		return c, err
	}
	c.content, err = c.to.content(p, origins)
	return c, err
}

// try checks that the settings would take effect, and that this server can use the place.
func (s Server) try(ctx context.Context, p Plan) (answer, error) {
	c, err := s.prepare(p)
	if err != nil {
		return answer{}, err
	}
	a := answer{Joined: c.to.joined}
	if p.hasDirectory() {
		c.next, err = s.tryDirectory(ctx, p, c.next)
		if err != nil {
			return a, err
		}
	}
	a.Dir = c.next.Snapshots.Dir
	dir := c.next.SnapshotDir()
	if p.get(dirFlag) != "" {
		if err := disk.AcceptsWrites(ctx, dir); err != nil {
			return a, err
		}
		if err := store.Dir(dir).Probe(); err != nil {
			return a, err
		}
	}
	if !c.next.S3.Enabled() {
		if err := disk.Responds(ctx, c.next.Paths().LocalStorage); err != nil {
			return a, err
		}
		risk := store.Dir(dir).Risk(c.next)
		if risk == store.InMemory {
			return a, hint.New(dir+" is "+risk.Describe(), "use a directory on another disk, or a bucket")
		}
		a.SameDisk = risk == store.SameDisk
		return a, nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var b *store.Bucket
	if p.Keys != nil {
		b, err = store.OpenWithKeys(c.next.S3, *p.Keys, p.CA)
	} else {
		b, err = store.OpenBucket(ctx, c.next.S3, s.Kube)
	}
	if err != nil {
		return a, hint.Wrap(err, "--s3-credentials-file gives all servers the keys in a file, and the CA in --s3-ca-file")
	}
	return a, b.Probe(ctx)
}

func (s Server) write(p Plan) error {
	c, err := s.prepare(p)
	if err != nil {
		return err
	}
	s.Reconnect()
	return c.to.write(c.content)
}

// confirm returns an error until the process runs with the settings.
func (s Server) confirm(p Plan) error {
	running := s.Running()
	next, err := p.Into(running)
	if err != nil {
		return err
	}
	if pending := config.Settings(config.Diff(running, nil, next, nil)); len(pending) > 0 {
		return fmt.Errorf("it has not applied %s: see kelp status there", strings.Join(pending, ", "))
	}
	return nil
}
