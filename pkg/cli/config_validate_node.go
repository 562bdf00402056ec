package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
	"github.com/kelp-project/kelp/pkg/node/containerd"
)

// registriesKey matches a key of registries.yaml that is no setting.
var registriesKey = regexp.MustCompile(`(?m)^(mirrors|configs):`)

// isRegistriesFile reports whether a file is a registries.yaml, by its name or by its keys.
func isRegistriesFile(file string) bool {
	if strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)) == "registries" {
		return true
	}
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() || info.Size() > config.MaxFileSize {
		return false
	}
	text, _ := os.ReadFile(file) // the check of the settings reports an error
	return registriesKey.Match(textfile.Decode(text))
}

func checkRegistriesFile(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read registries file: %w", err)
	}
	return containerd.CheckRegistries(file, text)
}
