package external

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apiserver/pkg/apis/apiserver"
	certutil "k8s.io/client-go/util/cert"
)

// Issuer returns an issuer of OpenID Connect. The file is the authentication configuration that names
// the issuer, or "" if arguments name it. Dial can be nil.
func Issuer(issuer apiserver.Issuer, file string, dial utilnet.DialFunc) (Service, error) {
	trust := &tls.Config{} // the CAs of the host
	if issuer.CertificateAuthority != "" {
		roots, err := certutil.NewPoolFromBytes([]byte(issuer.CertificateAuthority))
		if err != nil {
			return Service{}, fmt.Errorf("read CA of issuer %s: %w", issuer.URL, err)
		}
		trust.RootCAs = roots
	}
	// An open connection would hide a certificate that has expired or was replaced.
	transport := &http.Transport{DialContext: dial, TLSClientConfig: trust, DisableKeepAlives: true}
	client := &http.Client{Transport: utilnet.SetTransportDefaults(transport)}
	remedy := "check the issuer, and oidc-issuer-url and oidc-ca-file in args.apiserver; after a change of these, restart kelp"
	if file != "" {
		remedy = "check the issuer, and its url and certificateAuthority in " + file
	}
	return Service{
		name:   "OpenID Connect issuer " + issuer.URL,
		effect: "its users may be unable to log in",
		remedy: remedy,
		probe:  func(ctx context.Context) error { return probeIssuer(ctx, client, issuer) },
	}, nil
}

// probeIssuer reads what the API server needs to verify a token. The steps are in sections 3 and 4 of
// OpenID Connect Discovery 1.0.
func probeIssuer(ctx context.Context, client *http.Client, issuer apiserver.Issuer) error {
	wellKnown := strings.TrimSuffix(issuer.URL, "/") + "/.well-known/openid-configuration"
	var discovery struct {
		Issuer  string `json:"issuer"`
		KeysURL string `json:"jwks_uri"`
	}
	if err := getJSON(ctx, client, cmp.Or(issuer.DiscoveryURL, wellKnown), &discovery); err != nil {
		return fmt.Errorf("get its discovery document: %w", err)
	}
	if discovery.Issuer != issuer.URL {
		return fmt.Errorf("its discovery document names the issuer %q, and the two URLs must be identical", discovery.Issuer)
	}
	if discovery.KeysURL == "" {
		return errors.New("its discovery document lacks jwks_uri")
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := getJSON(ctx, client, discovery.KeysURL, &set); err != nil {
		return fmt.Errorf("get its keys from %s: %w", discovery.KeysURL, err)
	}
	if len(set.Keys) == 0 {
		return fmt.Errorf("it publishes no keys at %s", discovery.KeysURL)
	}
	return nil
}

func getJSON(ctx context.Context, client *http.Client, address string, into any) error {
	status, body, err := exchange(ctx, client, http.MethodGet, address, "")
	if err != nil {
		return err
	}
	if status != http.StatusOK {
		return statusError(status)
	}
	return decode(body, into)
}
