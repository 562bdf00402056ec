package pki

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/version"
)

const (
	keyMode = 0o600
	dirMode = 0o700
)

// issuer issues the certificates of a plan.
type issuer struct {
	found map[string]Found
	now   time.Time
	// exact makes certificates valid from now, and not from earlier.
	exact bool
}

// applyAll issues certificates that do not sign each other, in parallel. If one fails, the others
// are still issued.
func (i *issuer) applyAll(plan []Action) error {
	made := make([]Found, len(plan))
	var work errgroup.Group
	for n, a := range plan {
		work.Go(func() (err error) {
			made[n], err = i.apply(a)
			return err
		})
	}
	if err := work.Wait(); err != nil {
		return err
	}
	for n, a := range plan {
		i.found[a.Entry.Name] = made[n]
	}
	return nil
}

// apply issues one certificate. It writes the key first and reuses a valid one, so that a renewal
// never leaves a mismatched pair on disk.
func (i *issuer) apply(a Action) (Found, error) {
	e := a.Entry
	if err := makePrivateDir(filepath.Dir(e.Files.Cert)); err != nil {
		return Found{}, err
	}
	if e.Usage == CA {
		return i.createCA(e)
	}
	key := i.found[e.Name].Key
	if key == nil || a.NewKey {
		var err error
		if key, err = createKey(e.Files.Key); err != nil {
			return Found{}, err
		}
	}
	return i.writeCertificate(e, key)
}

// writeCertificate issues the certificate of an entry for a key, and writes it to its file.
func (i *issuer) writeCertificate(e Entry, key crypto.Signer) (Found, error) {
	chain, err := i.sign(e, key)
	if err != nil {
		return Found{}, fmt.Errorf("issue certificate %s: %w", e.Name, err)
	}
	return Found{Chain: chain, Key: key, Mode: keyMode}, atomicfile.Write(e.Files.Cert, pemChain(chain), keyMode)
}

// sign issues a certificate for a key of this machine. A CA signs itself.
func (i *issuer) sign(e Entry, key crypto.Signer) ([]*x509.Certificate, error) {
	if e.Usage != CA {
		return i.signPublic(e, key.Public())
	}
	template := i.template(e)
	return i.create(template, template, key.Public(), key)
}

// signPublic issues a leaf certificate for a public key, followed by the intermediate CAs that lead
// to the root.
func (i *issuer) signPublic(e Entry, public crypto.PublicKey) ([]*x509.Certificate, error) {
	template := i.template(e)
	ca := i.found[e.Signer]
	if ca.Key == nil || ca.Chain == nil {
		return nil, fmt.Errorf("CA %s does not exist", e.Signer)
	}
	parent := ca.Chain[0]
	var intermediates []*x509.Certificate
	for _, c := range ca.Chain {
		if !bytes.Equal(c.RawSubject, c.RawIssuer) {
			intermediates = append(intermediates, c)
		}
	}
	return i.create(template, parent, public, ca.Key, intermediates...)
}

func (i *issuer) create(template, parent *x509.Certificate, public crypto.PublicKey, signer crypto.Signer, intermediates ...*x509.Certificate) ([]*x509.Certificate, error) {
	// Clients reject a certificate once its CA has expired.
	if template.NotAfter.After(parent.NotAfter) {
		template.NotAfter = parent.NotAfter
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, signer)
	if err != nil {
		return nil, err
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	return append([]*x509.Certificate{c}, intermediates...), nil
}

func (i *issuer) template(e Entry) *x509.Certificate {
	serial := make([]byte, 16)
	_, _ = rand.Read(serial) // never fails: crypto/rand ends the process first
	serial[0] &= 0x7f        // serial numbers are positive
	c := &x509.Certificate{
		SerialNumber:          new(big.Int).SetBytes(serial),
		Subject:               pkix.Name{CommonName: e.CN, Organization: e.Groups},
		NotBefore:             i.now.Add(-Backdate).UTC(),
		NotAfter:              i.now.Add(e.Validity).UTC(),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           extKeyUsage(e.Usage),
		DNSNames:              e.DNS,
		BasicConstraintsValid: true,
	}
	if i.exact {
		c.NotBefore = i.now.UTC()
	}
	if e.Usage == CA {
		c.NotBefore = caValidFrom(i.now, version.Made())
		c.IsCA, c.KeyUsage = true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign|x509.KeyUsageDigitalSignature
		// The name must be unique: clients that know the CAs of two clusters select one by name.
		c.Subject.CommonName = fmt.Sprintf("%s@%d", e.CN, i.now.Unix())
	}
	for _, a := range e.IPs {
		c.IPAddresses = append(c.IPAddresses, net.IP(a.AsSlice()))
	}
	return c
}

// ensureServiceAccountKey generates the key pair for service-account tokens if there is none.
func ensureServiceAccountKey(private, public string) error {
	text, err := os.ReadFile(private)
	var key crypto.Signer
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if key, err = createKey(private); err != nil {
			return err
		}
	case err != nil:
		return fmt.Errorf("read service-account key: %w", err)
	default:
		if key, err = ParseKey(text); err != nil {
			return fmt.Errorf("read service-account key %s: %w; restore it from a backup, or all service-account tokens become invalid", private, err)
		}
		if err := os.Chmod(private, keyMode); err != nil {
			return fmt.Errorf("set permissions of service-account key: %w", err)
		}
	}
	newest, err := publicPEM(key.Public())
	if err != nil {
		return err
	}
	if all, err := os.ReadFile(public); err == nil && bytes.HasPrefix(all, newest) {
		return nil // followed by the old public keys
	}
	return atomicfile.Write(public, newest, keyMode)
}

// createKey generates a private key and writes it to a file.
func createKey(path string) (crypto.Signer, error) {
	key, text, err := NewKey()
	if err != nil {
		return nil, err
	}
	if err := makePrivateDir(filepath.Dir(path)); err != nil {
		return nil, err
	}
	return key, atomicfile.Write(path, text, keyMode)
}

func keyPEM(key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

func pemChain(chain []*x509.Certificate) []byte {
	var b bytes.Buffer
	for _, c := range chain {
		b.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
	}
	return b.Bytes()
}

func makePrivateDir(dir string) error {
	if err := atomicfile.MkdirAll(dir, dirMode); err != nil {
		return fmt.Errorf("create key directory: %w", err)
	}
	if err := os.Chmod(dir, dirMode); err != nil {
		return fmt.Errorf("set permissions of key directory: %w", err)
	}
	return nil
}
