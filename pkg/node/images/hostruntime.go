package images

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/node/hostruntime"
)

// open returns the image store of the node's runtime.
func open(ctx context.Context, cfg config.Config) (store, error) {
	socket := cfg.Paths().ContainerdSocket
	if !cfg.Containerd.External() {
		return dial(socket, string(cfg.Containerd.Snapshotter))
	}
	info, err := hostruntime.Inspect(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if err := hostruntime.CheckImport(info.Name); err != nil {
		return nil, err
	}
	if info.Name == hostruntime.CRIO {
		return podman{}, nil
	}
	return dial(socket, "")
}

// podman is the image store that CRI-O shares with podman. It unpacks each image, and pins none.
type podman struct {
	flags []string // select another store
}

// Close does nothing.
func (podman) Close() error { return nil }

func (podman) unpack(context.Context, string) error { return nil }

func (podman) unpin(context.Context, []string) error { return nil }

func (p podman) args(args ...string) []string { return slices.Concat(p.flags, args) }

func (p podman) digests(ctx context.Context) (map[string]string, error) {
	out, err := child.Output(ctx, "podman", p.args("images", "--format={{.Repository}}:{{.Tag}} {{.Digest}}")...)
	if err != nil {
		return nil, err
	}
	have := map[string]string{}
	for line := range strings.Lines(out) {
		ref, digest, _ := strings.Cut(strings.TrimSpace(line), " ")
		have[ref] = digest
	}
	return have, nil
}

func (p podman) load(ctx context.Context, archive io.Reader) (map[string]string, error) {
	cmd := child.Command(ctx, "podman", p.args("load", "--quiet")...)
	cmd.Stdin = archive
	out, err := cmd.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("run podman load: %w: %s", err, bytes.TrimSpace(out))
	}
	have, err := p.digests(ctx)
	loaded := map[string]string{}
	for word := range strings.FieldsSeq(strings.ReplaceAll(string(out), ",", " ")) { // "Loaded image: NAME"
		if digest, ok := have[word]; ok {
			loaded[word] = digest
		}
	}
	return loaded, err
}
