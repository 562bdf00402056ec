package pki

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
)

// A new CA is cross-signed by the old one, and servers send the cross-signed certificate with all
// that the new CA signs. So clients that trust only the old CA accept certificates of the new one.
// A CA file contains the CA's certificate, the CAs above it if it is not a root, the cross-signed
// certificate, and then the content of the old CA's file.

// CAHash returns the SHA-256 hash of a CA certificate, in hexadecimal. Join tokens contain it.
func CAHash(ca *x509.Certificate) string {
	sum := sha256.Sum256(ca.Raw)
	return hex.EncodeToString(sum[:])
}

// caHistory returns the CA of a file and the old CAs that it replaced, newest first. It ignores
// certificates that are not cross-signed.
func caHistory(chain []*x509.Certificate) []*x509.Certificate {
	if len(chain) == 0 {
		return nil
	}
	history := chain[:1:1]
	for i := 1; i+1 < len(chain); i++ {
		crossSigned, old := chain[i], chain[i+1]
		if samePublic(crossSigned, history[len(history)-1]) && crossSigned.CheckSignatureFrom(old) == nil {
			history = append(history, old)
			i++
		}
	}
	return history
}

// FirstCA returns the oldest trusted CA of a file. Its hash identifies the cluster in tokens and
// snapshots.
func FirstCA(chain []*x509.Certificate) *x509.Certificate {
	history := caHistory(chain)
	return history[len(history)-1]
}

// ClusterHash returns the hash that identifies this server's cluster in tokens and snapshots.
func ClusterHash(p config.Paths) (string, error) {
	chain, err := readServerCA(p)
	if err != nil {
		return "", err
	}
	return CAHash(FirstCA(chain)), nil
}

// IsClusterHash reports whether a hash identifies this server's cluster, now or in the past.
func IsClusterHash(p config.Paths, hash string) (bool, error) {
	chain, err := readServerCA(p)
	if err != nil {
		return false, err
	}
	have, err := ReadGeneration(p)
	return slices.Contains(have.FormerHashes, hash) || TrustedCAs(chain, hash) != nil, err
}

func readServerCA(p config.Paths) ([]*x509.Certificate, error) {
	chain, err := ReadChain(CAFiles(p, ServerCA).Cert)
	if err != nil {
		return nil, fmt.Errorf("read cluster CA: %w", err)
	}
	return chain, nil
}

// TrustedCAs returns, PEM, the CA with the hash and all newer CAs of an untrusted CA file. It
// returns nil if the file does not contain the CA with the hash.
func TrustedCAs(chain []*x509.Certificate, hash string) []byte {
	history := caHistory(chain)
	i := slices.IndexFunc(history, func(c *x509.Certificate) bool { return CAHash(c) == hash })
	if i < 0 {
		return nil
	}
	return pemChain(history[:i+1])
}

func samePublic(a, b *x509.Certificate) bool {
	public, ok := a.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(b.PublicKey)
}

// Pair is the content of a CA's two files, PEM.
type Pair struct {
	Cert []byte `json:"cert"`
	Key  []byte `json:"key"`
}

// ReadPair reads the files of a CA.
func ReadPair(f Files) (p Pair, err error) {
	if p.Cert, err = os.ReadFile(f.Cert); err != nil {
		return Pair{}, err
	}
	if p.Key, err = os.ReadFile(f.Key); err != nil {
		return Pair{}, err
	}
	return p, nil
}

// parse returns the certificates and the key of a pair.
func (p Pair) parse() (f Found, err error) {
	if f.Chain, err = ParseChain(p.Cert); err != nil {
		return Found{}, err
	}
	if f.Key, err = ParseKey(p.Key); err != nil {
		return Found{}, err
	}
	return f, nil
}

// rotateCA returns the files of the CA that replaces the old one: the given CA, or a generated one
// if that is nil.
func rotateCA(name string, old Pair, given *Pair, now time.Time) (Pair, error) {
	entry := Entry{Name: name, CN: "kelp-" + name, Usage: CA, Validity: caValidity}
	current, err := old.parse()
	if err != nil {
		return Pair{}, fmt.Errorf("read CA %s: %w", name, err)
	}
	if err := usable(entry, current, now); err != nil {
		return Pair{}, err
	}
	i := &issuer{now: now}
	var next Found
	var pair Pair
	if given != nil {
		pair = *given
		if next, err = pair.parse(); err == nil {
			err = checkNewCA(next, current, now)
		}
		if err != nil {
			return Pair{}, fmt.Errorf("new CA %s: %w", name, err)
		}
	} else if next, pair, err = i.generateCA(entry); err != nil {
		return Pair{}, err
	}
	crossSigned, err := i.crossSign(next.Chain[0], current)
	if err != nil {
		return Pair{}, fmt.Errorf("cross-sign new CA %s: %w", name, err)
	}
	chain := slices.Concat(next.Chain, []*x509.Certificate{crossSigned}, current.Chain)
	return Pair{Cert: pemChain(chain), Key: pair.Key}, nil
}

// checkNewCA returns an error if a CA that the user provides cannot replace the current one.
func checkNewCA(next, current Found, now time.Time) error {
	c := next.Chain[0]
	switch {
	case !matches(next):
		return errors.New("key does not match certificate")
	case !c.IsCA || c.KeyUsage != 0 && c.KeyUsage&x509.KeyUsageCertSign == 0:
		return errors.New("not a CA certificate")
	case now.Before(c.NotBefore) || now.After(c.NotAfter):
		return fmt.Errorf("not valid now, but from %s to %s", c.NotBefore.Format(time.RFC3339), c.NotAfter.Format(time.RFC3339))
	case samePublic(c, current.Chain[0]):
		return errors.New("has the same key as the current CA")
	case bytes.Equal(c.RawSubject, current.Chain[0].RawSubject):
		return fmt.Errorf("has the same subject as the current CA, %s: clients could not distinguish them", c.Subject)
	}
	for n := range next.Chain[1:] {
		if err := next.Chain[n].CheckSignatureFrom(next.Chain[n+1]); err != nil {
			return fmt.Errorf("certificate %d of the file is not signed by the next one: %w", n+1, err)
		}
	}
	return nil
}

func (i *issuer) generateCA(e Entry) (Found, Pair, error) {
	key, text, err := NewKey()
	if err != nil {
		return Found{}, Pair{}, err
	}
	chain, err := i.sign(e, key)
	if err != nil {
		return Found{}, Pair{}, fmt.Errorf("create CA %s: %w", e.Name, err)
	}
	return Found{Chain: chain, Key: key}, Pair{Cert: pemChain(chain), Key: text}, nil
}

// crossSign returns a certificate for the new CA's key that the old CA has signed.
func (i *issuer) crossSign(next *x509.Certificate, old Found) (*x509.Certificate, error) {
	parent := old.Chain[0]
	if parent.MaxPathLen == 0 && parent.MaxPathLenZero {
		return nil, errors.New("current CA cannot sign CAs (path length 0)")
	}
	template := i.template(Entry{Usage: CA, Validity: next.NotAfter.Sub(i.now)})
	template.Subject, template.RawSubject, template.SubjectKeyId = next.Subject, next.RawSubject, next.SubjectKeyId
	template.MaxPathLen, template.MaxPathLenZero = next.MaxPathLen, next.MaxPathLenZero
	signed, err := i.create(template, parent, next.PublicKey, old.Key)
	if err != nil {
		return nil, err
	}
	return signed[0], nil
}
