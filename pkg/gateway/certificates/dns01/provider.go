package dns01

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
)

// Record is a TXT record.
type Record struct {
	Name  string `json:"name"` // with a final dot
	Value string `json:"value"`
}

// Provider changes records. It leaves other values of the same name alone.
type Provider interface {
	Add(context.Context, Record) error
	// Remove also succeeds if the record does not exist.
	Remove(context.Context, Record) error
}

// NewProvider returns the configured provider with the data of its Secret. It does not connect yet.
func NewProvider(settings config.ACMEDNS, secret map[string][]byte) (Provider, error) {
	auth := credentials{secret: "secret kube-system/" + settings.AuthFrom, values: map[string]string{}}
	for key, value := range secret {
		auth.values[key] = strings.TrimSpace(string(value)) // files end with a newline
	}
	switch settings.Provider {
	case config.DNSCloudflare:
		return cloudflareAPI{token: auth.values["api-token"], transport: http.DefaultTransport}, auth.require("api-token")
	case config.DNSRFC2136:
		return newUpdater(settings.Nameserver, auth)
	case config.DNSHook:
		return newHook(settings.Hook, auth)
	}
	return nil, fmt.Errorf("unknown DNS provider %q", settings.Provider)
}

// credentials are the content of a Secret.
type credentials struct {
	secret string // for messages
	values map[string]string
}

func (c credentials) require(keys ...string) error {
	for _, key := range keys {
		if c.values[key] == "" {
			return fmt.Errorf("%s has no key %s", c.secret, key)
		}
	}
	return nil
}
