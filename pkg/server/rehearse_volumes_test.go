package server

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func TestRehearsalNamesOnlyUploadsThatTheUpgradeBegins(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.S3.Bucket = "backups"
	if !beginsUploads(cfg, 7) || beginsUploads(cfg, 8) {
		t.Error("only the upgrade from format 7 begins uploads")
	}
	for name, change := range map[string]func(*config.Config){
		"no bucket":        func(c *config.Config) { c.S3.Bucket = "" },
		"no schedule":      func(c *config.Config) { c.Snapshots.Disable = true },
		"explicitly false": func(c *config.Config) { c.Snapshots.Volumes = false },
		"explicitly true":  func(c *config.Config) { c.Repeated.Volumes = true },
	} {
		changed := cfg
		change(&changed)
		if beginsUploads(changed, 7) {
			t.Errorf("%s: uploads begin", name)
		}
	}
	got := describeUploads([]volumelist.Status{{Used: 1 << 30}, {Used: 1 << 29}, {Used: -1}, {Used: 1 << 40, Excluded: true}, {Used: -1, Omitted: "CSI"}})
	const want = "the bucket will now also receive 2 volumes with 1.5 GiB, and 1 of unknown size; to leave volumes out, set snapshots.volumes to false"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
