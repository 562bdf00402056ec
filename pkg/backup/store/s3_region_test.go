package store

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestRegionalEndpointOfAWSSetsRegion(t *testing.T) {
	t.Parallel()
	for endpoint, want := range map[string]string{
		"https://s3.eu-central-1.amazonaws.com": "eu-central-1",
		"s3.amazonaws.com":                      "us-east-1",
		"s3.example.com":                        "us-east-1",
	} {
		cfg := config.Default().S3
		cfg.Endpoint = endpoint
		cfg.Bucket = "backups"
		cfg.CredentialsFile = keysFile(t)
		b, err := VolumeBucket(t.Context(), cfg, noAPI) // does not connect
		if err != nil || b.Region != want {
			t.Errorf("%s has the region %q, want %s: %v", endpoint, b.Region, want, err)
		}
	}
}
