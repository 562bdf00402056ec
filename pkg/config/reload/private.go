package reload

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
)

// others are the rights of the users who are neither the owner of a file nor in its group.
const others fs.FileMode = 0o007

// ProtectSecrets takes the rights of others from those of the user's files that contain a secret: the
// configuration file with its copies and drop-ins, the environment file and registries.yaml. The group keeps its
// rights, because root has chosen its members.
func ProtectSecrets(file string, cfg config.Config) error {
	return errors.Join(
		protectSettings(file),
		protect(config.EnvironmentFile, config.VariablesContainSecret),
		protect(cfg.Containerd.Registries, config.RegistriesContainSecret))
}

// protectSettings also covers the files among the drop-ins that kelp does not read, such as an editor's backup.
func protectSettings(file string) error {
	f := configFile{file}
	paths := []string{file, f.previousPath(), f.revertedPath()}
	dropIns, _ := os.ReadDir(config.DropIns(file)) // loading the configuration reports an error
	for _, e := range dropIns {
		paths = append(paths, filepath.Join(config.DropIns(file), e.Name()))
	}
	var errs []error
	for _, path := range paths {
		errs = append(errs, protect(path, config.SettingsContainSecret))
	}
	return errors.Join(errs...)
}

func protect(path string, containsSecret func([]byte) bool) error {
	info, err := os.Stat(path)
	if err != nil {
		return nil // each file is optional, and its reader reports other errors
	}
	if !info.Mode().IsRegular() || info.Mode()&others == 0 || info.Size() > config.MaxFileSize {
		return nil
	}
	data, err := os.ReadFile(path)
	if err == nil && containsSecret(data) {
		err = os.Chmod(path, info.Mode()&^others)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("protect file with a secret: %w", err)
	}
	return nil
}
