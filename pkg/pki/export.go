package pki

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Export describes a kubeconfig for another machine.
type Export struct {
	// Address is where the other machine reaches the API server, host:port.
	Address string
	// User and Groups are the identity in a new client certificate, which is valid for Validity.
	// Without a user, the new certificate has the identity and the lifetime of the administrator's.
	User     string
	Groups   []string
	Validity time.Duration
	// Namespace is that of the context, or "".
	Namespace string
	// Exact makes the certificate valid from now. Otherwise it allows for clocks that are behind.
	Exact bool
	// Issued, if set, is called with the new certificate.
	Issued func(*x509.Certificate)
}

// externalHosts returns the names and addresses at which other machines can reach the API server, the
// most likely one first.
func externalHosts(cfg config.Config) []string {
	hosts := slices.Concat(cfg.API.TLSSANs, config.Texts(cfg.Node.ExternalIPs))
	if cfg.API.VirtualAddress.IsValid() {
		hosts = slices.Insert(hosts, 0, cfg.API.VirtualAddress.String())
	}
	if cfg.API.AdvertiseAddress.IsValid() {
		hosts = append(hosts, cfg.API.AdvertiseAddress.String())
	}
	return unique(append(append(hosts, config.Texts(cfg.Node.IPs)...), cfg.Node.Name))
}

// ExternalAddress returns the address at which other machines most likely reach the API server,
// host:port: api.virtualAddress, the first name in api.tlsSANs, the external address of the node, or
// the advertised one.
func ExternalAddress(cfg config.Config) string {
	hosts := slices.DeleteFunc(externalHosts(cfg), func(host string) bool { return strings.Contains(host, "*") })
	return net.JoinHostPort(hosts[0], strconv.Itoa(int(cfg.API.HTTPSPort)))
}

// Export returns a kubeconfig with all certificates and keys in it. The names in it contain those of
// this server and an ID of the cluster, so that it can be merged with those of other clusters. A new
// key is only in the result: it is neither stored nor logged.
func (e *Engine) Export(x Export) ([]byte, error) {
	host, _, err := net.SplitHostPort(x.Address)
	if err != nil {
		return nil, fmt.Errorf("address of the API server: %w", err)
	}
	cluster, client := clientcmdapi.NewCluster(), clientcmdapi.NewAuthInfo()
	cluster.Server = "https://" + x.Address
	var chain []*x509.Certificate
	if err := e.locked(func() error { // a CA's key and certificate must match
		found, err := Read(e.table)
		if err != nil {
			return err
		}
		if err := checkHost(e.cfg, found[APIServer], host); err != nil {
			return err
		}
		if cluster.CertificateAuthorityData, err = os.ReadFile(CAFiles(e.cfg.Paths(), ServerCA).Cert); err != nil {
			return fmt.Errorf("read cluster CA: %w", err)
		}
		chain, client.ClientKeyData, err = e.credentials(x, found)
		return err
	}); err != nil {
		return nil, err
	}
	hash, err := ClusterHash(e.cfg.Paths())
	if err != nil {
		return nil, err
	}
	client.ClientCertificateData = pemChain(chain)
	if x.Issued != nil {
		x.Issued(chain[0])
	}
	name := e.cfg.Node.Name + "-" + hash[:6]
	return render(cluster, client, clientcmdapi.Context{Cluster: name, AuthInfo: cmp.Or(x.User, Admin) + "@" + name, Namespace: x.Namespace})
}

// checkHost returns an error if clients that connect to host would reject the API server's
// certificate.
func checkHost(cfg config.Config, server Found, host string) error {
	if len(server.Chain) == 0 {
		return fmt.Errorf("certificate %s is missing: start kelp server first", APIServer)
	}
	if server.Chain[0].VerifyHostname(host) == nil {
		return nil
	}
	names := append(slices.Clone(server.Chain[0].DNSNames), addresses(server.Chain[0].IPAddresses)...)
	valid := slices.DeleteFunc(externalHosts(cfg), func(name string) bool { return !slices.Contains(names, name) })
	err := fmt.Errorf("the certificate of this API server is not valid for %s, only for %s", host, strings.Join(valid, ", "))
	return hint.Wrap(err, "add it to api.tlsSANs (--tls-san) and restart kelp")
}

// credentials returns a new client certificate, and its key as PEM. That of the administrator on the disk can
// have only a third of its lifetime left.
func (e *Engine) credentials(x Export, found map[string]Found) (chain []*x509.Certificate, key []byte, err error) {
	entry := Entry{CN: x.User, Groups: x.Groups, Usage: Client, Signer: ClientCA, Validity: x.Validity}
	if x.User == "" {
		entry = e.table[slices.IndexFunc(e.table, func(e Entry) bool { return e.Name == Admin })]
	}
	signer, _, err := NewKey()
	if err != nil {
		return nil, nil, fmt.Errorf("issue certificate of %s: %w", entry.CN, err)
	}
	i := &issuer{found: found, now: e.now(), exact: x.Exact}
	chain, err = i.signPublic(entry, signer.Public())
	if err != nil {
		return nil, nil, fmt.Errorf("issue certificate of %s: %w", entry.CN, err)
	}
	key, err = keyPEM(signer)
	return chain, key, err
}
