package pki

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// ErrNoOldCA means that there is no old CA to distrust.
var ErrNoOldCA = errors.New("no old CA is trusted: run kelp certificate rotate-ca first")

// Rotate returns the next generation, with new CAs, a new key for service-account tokens and a new
// sealing key. It uses the given CAs by name and generates the others. The old CAs and keys stay
// trusted.
func (k SharedKeys) Rotate(given map[string]Pair, now time.Time) (SharedKeys, error) {
	next := SharedKeys{Generation: k.Generation + 1, Pairs: map[string]Pair{}, FormerHashes: k.FormerHashes}
	var problems []error
	for _, name := range CANames {
		var own *Pair
		if p, ok := given[name]; ok {
			own = &p
		}
		pair, err := rotateCA(name, k.Pairs[name], own, now)
		problems = append(problems, err)
		next.Pairs[name] = pair
	}
	key, private, err := NewKey()
	if err != nil {
		return next, fmt.Errorf("generate service-account key: %w", err)
	}
	public, err := publicPEM(key.Public())
	problems = append(problems, err)
	next.ServiceAccount = Pair{Cert: slices.Concat(public, k.ServiceAccount.Cert), Key: private}
	next.Sealing = slices.Concat(newSealingKey(), k.Sealing)
	return next, errors.Join(problems...)
}

// DistrustOld returns the next generation, which trusts only the newest CAs and keys. It returns
// ErrNoOldCA if there are no others.
func (k SharedKeys) DistrustOld() (SharedKeys, error) {
	next := SharedKeys{Generation: k.Generation + 1, Pairs: maps.Clone(k.Pairs), FormerHashes: k.FormerHashes}
	found := false
	for name, pair := range next.Pairs {
		chain, err := ParseChain(pair.Cert)
		if err != nil {
			return next, fmt.Errorf("read CA %s: %w", name, err)
		}
		newest := withoutOldCAs(chain)
		if len(newest) == len(chain) {
			continue
		}
		found = true
		next.Pairs[name] = Pair{Cert: pemChain(newest), Key: pair.Key}
		if name == ServerCA {
			next.FormerHashes = append(slices.Clone(k.FormerHashes), CAHash(FirstCA(chain)))
		}
	}
	if !found {
		return next, ErrNoOldCA
	}
	block, _ := pem.Decode(k.ServiceAccount.Cert)
	if block == nil {
		return next, errors.New("no public key for service-account tokens")
	}
	next.ServiceAccount = Pair{Cert: pem.EncodeToMemory(block), Key: k.ServiceAccount.Key}
	newest, _, _ := bytes.Cut(k.Sealing, []byte("\n"))
	next.Sealing = append(bytes.Clone(newest), '\n')
	return next, nil
}

// withoutOldCAs returns the CA of a file and the CAs above it.
func withoutOldCAs(chain []*x509.Certificate) []*x509.Certificate {
	for i := 1; i+1 < len(chain); i++ {
		if samePublic(chain[i], chain[0]) && chain[i].CheckSignatureFrom(chain[i+1]) == nil {
			return chain[:i]
		}
	}
	return chain
}

// TrustsLessThan reports whether an earlier generation trusts CAs that this one does not.
func (k SharedKeys) TrustsLessThan(earlier SharedKeys) bool {
	for name, pair := range earlier.Pairs {
		if len(k.Pairs[name].Cert) < len(pair.Cert) {
			return true
		}
	}
	return false
}

func publicPEM(key crypto.PublicKey) ([]byte, error) {
	der, err := x509.MarshalPKIXPublicKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode public key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}), nil
}
