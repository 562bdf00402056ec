package config

import (
	"cmp"
	"errors"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

// NoUpdatesURL is the value of updates.url with which kelp asks nobody.
const NoUpdatesURL = "none"

// Updates configures what kelp does about new releases, and about machines that need a reboot.
type Updates struct {
	// Address of the signed list of releases, or none (default: the one that install.sh has recorded).
	URL string `yaml:"url" flag:"updates-url" scope:"cluster" change:"live"`

	// PEM file on each server with the keys that may sign releases (default: those of this build).
	PublicKeyFile string `yaml:"publicKeyFile" flag:"updates-public-key-file" scope:"cluster" change:"live"`

	// Install patch releases, and take them back if an application fails.
	Install bool `yaml:"install" flag:"updates-install" scope:"cluster" change:"live"`

	// Reboot machines whose operating system asks for it, one at a time.
	Reboot bool `yaml:"reboot" flag:"updates-reboot" scope:"cluster" change:"live"`

	// Cron schedule for the start of the window of three hours for both, in the server's time zone.
	Window string `yaml:"window" flag:"updates-window" scope:"cluster" change:"live"`

	// Age that a release must have before it is installed.
	Delay Period `yaml:"delay" flag:"updates-delay" scope:"cluster" change:"live"`
}

// Schedule returns the starts of the windows.
func (u Updates) Schedule() (cron.SpecSchedule, error) {
	schedule, err := parseCron(u.Window)
	if times, ok := schedule.(*cron.SpecSchedule); ok {
		return *times, nil
	}
	return cron.SpecSchedule{}, cmp.Or(err, errors.New("an interval has no time of day"))
}

// parseCron rejects a time zone without a schedule, for which the library panics.
func parseCron(text string) (cron.Schedule, error) {
	if strings.Contains(text, "TZ=") && !strings.Contains(text, " ") {
		return nil, errors.New("it has only a time zone")
	}
	return cron.ParseStandard(text)
}

func (k *checker) updates() {
	u := k.cfg.Updates
	switch schedule, err := u.Schedule(); {
	case err != nil:
		k.addf("updates.window", "%q is not a cron expression such as \"0 3 * * *\": %v", u.Window, err)
	case schedule.Next(time.Now()).IsZero():
		k.addf("updates.window", "%q never occurs", u.Window)
	}
	if u.PublicKeyFile != "" && !filepath.IsAbs(u.PublicKeyFile) {
		k.addf("updates.publicKeyFile", "not the absolute path of a file")
	}
	switch address, err := url.Parse(u.URL); {
	case u.URL == NoUpdatesURL && u.Install:
		k.addf("updates.install", "needs a list of releases, but updates.url is none")
	case u.URL == NoUpdatesURL:
	case err == nil && address.User != nil:
		k.addf("updates.url", "must have no user or password, because all nodes can read it")
	default:
		k.secretURL("updates.url", u.URL)
	}
}
