package containerd

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/internal/watch"
)

// inputsInterval is the time between two checks of the user's files. It finds changes without an
// event, such as those of the target of a link.
const inputsInterval = 30 * time.Second

// CheckRegistries returns why kelp would reject a registries.yaml with this content.
func CheckRegistries(file string, data []byte) error {
	reg, err := ParseRegistries(file, data)
	if err != nil {
		return err
	}
	for _, name := range sortedKeys(reg.Configs) {
		if _, err := tlsConfig(reg.Configs[name].TLS); err != nil {
			return fmt.Errorf("%s: configs.%s.tls: %w", file, name, err)
		}
	}
	return nil
}

// inputs returns registries.yaml and the files that it names.
func (h *registryHosts) inputs() []string {
	file := h.path()
	data, _ := os.ReadFile(file)          // load reports why it cannot be read
	reg, _ := ParseRegistries(file, data) // an invalid file can name files, too
	files := []string{file}
	for _, c := range reg.Configs {
		files = slices.AppendSeq(files, maps.Values(tlsFiles(c.TLS)))
	}
	slices.Sort(files)
	return slices.DeleteFunc(files, func(path string) bool { return path == "" })
}

// fingerprint changes with the content of the inputs.
func (h *registryHosts) fingerprint() string {
	sum := sha256.New()
	for _, file := range h.inputs() {
		data, err := os.ReadFile(file)
		fmt.Fprintf(sum, "%q %q %v", file, data, err)
	}
	return string(sum.Sum(nil))
}

// watch applies the file whenever it or one that it names changes, until ctx ends. An invalid file
// changes nothing, and is a problem.
func (h *registryHosts) watch(ctx context.Context) {
	changed := wakeup.New()
	var watcher sync.WaitGroup
	defer watcher.Wait()
	watcher.Go(func() {
		if err := watch.Files(ctx, h.inputs, h.changed, changed.Send); err != nil {
			log.G(ctx).WithError(err).WithField("retry", inputsInterval).Warn("failed to watch registries file, checking it periodically")
		}
	})
	loop := poll.Loop{
		Every: inputsInterval, Changed: changed, Warning: "invalid registries file ignored",
		Report: func(err error) { health.Report(ctx, health.InputRejected, health.Rejected(h.path(), err)) },
	}
	_ = loop.Run(ctx, h.reload) // no error is permanent
}

func (h *registryHosts) reload(ctx context.Context) error {
	if h.fingerprint() == h.applied {
		return nil
	}
	if err := h.load(); err != nil {
		return fmt.Errorf("kelp keeps the last valid registries file: %w", err)
	}
	log.G(ctx).WithField("path", h.path()).Info("applied registries file")
	return nil
}
