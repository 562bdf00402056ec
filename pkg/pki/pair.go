package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"fmt"
	"time"
)

// NewCA returns a CA that is not one of the cluster's, such as the one that signs certificates of
// websites.
func NewCA(name string, now time.Time) (Pair, error) {
	i := &issuer{now: now}
	_, pair, err := i.generateCA(Entry{Name: name, CN: name, Usage: CA, Validity: caValidity})
	return pair, err
}

// IssueServing returns a serving certificate for host names, with a new key. The CA of the pair signs
// it. It expires with the CA at the latest.
func (p Pair) IssueServing(now time.Time, validity time.Duration, hosts ...string) (Pair, error) {
	ca, err := p.parse()
	if err != nil {
		return Pair{}, fmt.Errorf("read CA: %w", err)
	}
	key, text, err := NewKey()
	if err != nil {
		return Pair{}, err
	}
	i := &issuer{found: map[string]Found{string(CA): ca}, now: now}
	chain, err := i.signPublic(Entry{Signer: string(CA), Usage: Serving, DNS: hosts, Validity: validity}, key.Public())
	if err != nil {
		return Pair{}, err
	}
	return Pair{Cert: pemChain(chain), Key: text}, nil
}

// NewKey returns a private key, also in PEM.
func NewKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("generate key: %w", err)
	}
	text, err := keyPEM(key)
	return key, text, err
}
