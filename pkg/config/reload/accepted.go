package reload

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// InvalidError is returned by a start that rejects its configuration before it changes anything.
// kelp then starts with the last valid configuration, if this machine has one.
type InvalidError struct{ Err error }

// Error returns the cause.
func (e *InvalidError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *InvalidError) Unwrap() error { return e.Err }

// accepted is the last configuration that a start or a reload has accepted. It is stored in the data
// directory, with secrets, from the moment that kelp is ready for the first time.
type accepted struct {
	mu      sync.Mutex
	config  config.Config
	origins config.Origins
	enabled bool // kelp has been ready on this machine
}

func newAccepted(cfg config.Config, origins config.Origins) *accepted {
	_, err := os.Stat(cfg.Paths().LastConfig)
	return &accepted{config: cfg, origins: origins, enabled: err == nil}
}

// replace stores a configuration that a reload has accepted.
func (a *accepted) replace(cfg config.Config, origins config.Origins) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.config, a.origins = cfg, origins
	if !a.enabled {
		return nil
	}
	return a.write()
}

// enable stores the configuration now and from now on.
func (a *accepted) enable() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.enabled = true
	return a.write()
}

func (a *accepted) write() error {
	text, err := a.config.ExplicitYAML(a.origins)
	if err != nil {
		return err
	}
	file := a.config.Paths().LastConfig
	if err := atomicfile.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return fmt.Errorf("store valid configuration: %w", err)
	}
	text = append([]byte("# The last valid configuration. kelp uses it if it cannot start with the current one.\n"), text...)
	_, err = atomicfile.WriteIfChanged(file, text, 0o600)
	return err
}

// checkFixed returns an error for each change of a setting that can never change.
func checkFixed(changes []config.Change) error {
	var problems []error
	for _, c := range changes {
		if c.TakesEffect == config.Never {
			problems = append(problems, fmt.Errorf("%s: %s cannot be changed from %q to %q", c.Origin, c.Setting, c.Old, c.New))
		}
	}
	return errors.Join(problems...)
}

// CheckFixed returns an error if a configuration differs from the last valid one of this machine in a
// setting that can never change.
func (s Source) CheckFixed(cfg config.Config) error {
	if s.Last == nil {
		return nil
	}
	return checkFixed(config.Diff(*s.Last, s.LastOrigins, cfg, s.Origins))
}
