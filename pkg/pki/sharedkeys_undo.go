package pki

import (
	"errors"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// ForgetGeneration removes the record of an adoption from a machine whose keys are removed, too.
func ForgetGeneration(p config.Paths) error {
	return errors.Join(atomicfile.Remove(filepath.Join(p.TLS, nextFile)), atomicfile.Remove(filepath.Join(p.TLS, generationFile)))
}
