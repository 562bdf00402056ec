package pki

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// NodeTable returns the certificates of a node, which an agent requests from a server.
func NodeTable(cfg config.Config) []Entry {
	return slices.DeleteFunc(Table(cfg), func(e Entry) bool { return !slices.Contains(nodeLeaves, e.Name) })
}

// RenewalReason returns why a node has to request new certificates, "" if it does not.
func RenewalReason(table []Entry, now time.Time) (string, error) {
	for _, e := range table {
		f, err := readEntry(e)
		if err != nil {
			return "", err
		}
		switch {
		case f.Chain == nil || f.Key == nil || !matches(f):
			return e.Name + " is missing", nil
		case f.Mode&0o077 != 0:
			return fmt.Sprintf("%s: mode was %04o", e.Name, f.Mode), nil
		case f.Chain[0].Subject.CommonName != e.CN:
			return e.Name + ": subject changed", nil
		case now.After(renewAt(f.Chain[0])):
			return e.Name + ": " + dueForRenewal, nil
		case signedByOldCA(e, f.Chain[0]):
			return e.Name + ": CA changed", nil
		case e.Usage == Serving && len(e.IPs) > 0 && !hasNodeAddresses(f.Chain[0], e):
			return e.Name + ": node addresses changed", nil
		}
	}
	return "", nil
}

// NotValidYet reports whether a certificate on disk begins in the future, as after the clock was set back.
func NotValidYet(table []Entry, now time.Time) bool {
	return slices.ContainsFunc(table, func(e Entry) bool {
		chain, err := ReadChain(e.Files.Cert)
		return err == nil && now.Before(chain[0].NotBefore)
	})
}

// signedByOldCA reports whether the CA on disk is valid and has not signed the certificate.
func signedByOldCA(e Entry, c *x509.Certificate) bool {
	chain, err := ReadChain(e.Files.CA)
	return err == nil && c.CheckSignatureFrom(chain[0]) != nil
}

// hasNodeAddresses reports whether the certificate contains all addresses of the node.
func hasNodeAddresses(c *x509.Certificate, e Entry) bool {
	for _, ip := range e.IPs {
		if !ip.IsLoopback() && !slices.Contains(addresses(c.IPAddresses), ip.String()) {
			return false
		}
	}
	return true
}

// Requests returns a certificate request for each entry, PEM, by name. It generates missing keys. A
// request has no subject: the server decides what the certificate contains.
func Requests(table []Entry) (map[string]string, error) {
	requests := map[string]string{}
	for _, e := range table {
		f, err := readEntry(e)
		if err != nil {
			return nil, err
		}
		key := f.Key
		if key == nil || f.Mode&0o077 != 0 {
			if key, err = createKey(e.Files.Key); err != nil {
				return nil, err
			}
		}
		der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
		if err != nil {
			return nil, fmt.Errorf("create certificate request for %s: %w", e.Name, err)
		}
		requests[e.Name] = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}))
	}
	return requests, nil
}

// Sign issues a certificate for each request and returns PEM chains by name. It takes only the
// public key from a request; the table defines everything else.
func (e *Engine) Sign(table []Entry, requests map[string]string) (signed map[string]string, err error) {
	err = e.locked(func() error { // a CA's key and certificate must match
		signed, err = e.sign(table, requests)
		return err
	})
	return signed, err
}

func (e *Engine) sign(table []Entry, requests map[string]string) (map[string]string, error) {
	found, err := Read(e.table)
	if err != nil {
		return nil, err
	}
	i := &issuer{found: found, now: e.now()}
	signed := map[string]string{}
	for _, entry := range table {
		request, err := ParseRequest(requests[entry.Name])
		if err != nil {
			return nil, fmt.Errorf("request for certificate %s: %w", entry.Name, err)
		}
		if _, ok := request.PublicKey.(*ecdsa.PublicKey); !ok {
			return nil, fmt.Errorf("request for certificate %s: key is not ECDSA", entry.Name)
		}
		chain, err := i.signPublic(entry, request.PublicKey)
		if err != nil {
			return nil, fmt.Errorf("issue certificate %s: %w", entry.Name, err)
		}
		signed[entry.Name] = string(pemChain(chain))
	}
	return signed, nil
}

// ParseRequest parses a certificate request, PEM. Its signature proves that the sender has the key.
func ParseRequest(text string) (*x509.CertificateRequest, error) {
	block, _ := pem.Decode([]byte(text))
	if block == nil || block.Type != "CERTIFICATE REQUEST" {
		return nil, errors.New("no request was sent")
	}
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return nil, err
	}
	return request, request.CheckSignature()
}

// Install writes the certificates that Sign returned. Before that, it verifies all of them against
// the keys and CAs on disk.
func Install(table []Entry, signed map[string]string) error {
	for _, e := range table {
		if err := checkSigned(e, signed[e.Name]); err != nil {
			return fmt.Errorf("certificate %s: %w", e.Name, err)
		}
	}
	for _, e := range table {
		if err := atomicfile.Write(e.Files.Cert, []byte(signed[e.Name]), keyMode); err != nil {
			return err
		}
	}
	return nil
}

func checkSigned(e Entry, text string) error {
	chain, err := ParseChain([]byte(text))
	if err != nil {
		return err
	}
	f, err := readEntry(e)
	if err != nil {
		return err
	}
	if err := VerifyChain(chain, e.Files.CA, x509.ExtKeyUsageAny, time.Now()); err != nil {
		return err
	}
	if f.Key == nil || !matches(Found{Chain: chain, Key: f.Key}) {
		return errors.New("does not match the key on this machine")
	}
	return nil
}

// VerifyChain returns an error unless a CA in the file has signed the first certificate of a chain for
// a usage, and it is valid at a time.
func VerifyChain(chain []*x509.Certificate, caFile string, usage x509.ExtKeyUsage, at time.Time) error {
	ca, err := os.ReadFile(caFile)
	if err != nil {
		return fmt.Errorf("read CA: %w", err)
	}
	roots, intermediates := x509.NewCertPool(), x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	_, err = chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: at})
	return err
}

// LoadClientTLS is like ClientTLS, with the cluster's CA and one of this machine's certificates.
func LoadClientTLS(p config.Paths, name string) (*tls.Config, error) {
	ca, err := os.ReadFile(CAFiles(p, ServerCA).Cert)
	if err != nil {
		return nil, fmt.Errorf("read the cluster's CA: %w", err)
	}
	files := FilesOf(p, name)
	own, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		return nil, fmt.Errorf("read certificate %s: %w", name, err)
	}
	return ClientTLS(ca, own)
}

// ClientTLS returns the configuration for a connection to an API server that has a certificate of
// this CA, PEM.
func ClientTLS(ca []byte, own ...tls.Certificate) (*tls.Config, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return nil, errors.New("read the cluster's CA: no certificate found")
	}
	return &tls.Config{RootCAs: roots, Certificates: own, MinVersion: tls.VersionTLS12, VerifyConnection: VerifyAPIServer}, nil
}

// VerifyAPIServer is for tls.Config.VerifyConnection. It returns an error if the server's
// certificate is not an API server's: a user's own CA may have signed certificates for other uses,
// too.
func VerifyAPIServer(c tls.ConnectionState) error {
	if cn := c.PeerCertificates[0].Subject.CommonName; cn != apiServerCN {
		return fmt.Errorf("certificate is for %q, not for an API server", cn)
	}
	return nil
}

// WriteNodeKubeconfigs writes the kubeconfigs of a node, with the API server at url.
func WriteNodeKubeconfigs(cfg config.Config, url string) error {
	return writeKubeconfigs(cfg, NodeTable(cfg), url)
}
