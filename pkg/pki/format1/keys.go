package format1

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base32"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// LaterKeys are the files that servers share since format 2, in the order of writing them.
var LaterKeys = []string{pki.KubeletCA + ".key", pki.KubeletCA + ".crt", "sealing.keys"}

// DeriveKeys returns the files of LaterKeys by name, from the content of the service-account
// key and the server CA of a cluster with format 1.
func DeriveKeys(serviceAccount, serverCA []byte) (map[string][]byte, error) {
	sealing, err := derive(serviceAccount, "sealing key of format 2")
	if err != nil {
		return nil, err
	}
	ca, err := deriveKubeletCA(serviceAccount, serverCA)
	if err != nil {
		return nil, fmt.Errorf("derive kubelet CA: %w", err)
	}
	text := base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(sealing) + "\n"
	return map[string][]byte{LaterKeys[0]: ca.Key, LaterKeys[1]: ca.Cert, LaterKeys[2]: []byte(text)}, nil
}

func deriveKubeletCA(serviceAccount, serverCA []byte) (pki.Pair, error) {
	chain, err := pki.ParseChain(serverCA)
	if err != nil {
		return pki.Pair{}, err
	}
	raw, err := derive(serviceAccount, "kubelet CA of format 2")
	if err != nil {
		return pki.Pair{}, err
	}
	raw[0] &= 0x7f // below the order of the curve
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), raw)
	if err != nil {
		return pki.Pair{}, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return pki.Pair{}, err
	}
	first := pki.FirstCA(chain)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "kelp-" + pki.KubeletCA + "@" + pki.CAHash(first)[:10]},
		NotBefore: first.NotBefore, NotAfter: chain[0].NotAfter,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign | x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key) // without randomness, as in RFC 6979
	return pki.Pair{
		Cert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		Key:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}),
	}, err
}

func derive(serviceAccount []byte, purpose string) ([]byte, error) {
	if len(serviceAccount) == 0 {
		return nil, errors.New("the service-account key is empty")
	}
	return hkdf.Key(sha256.New, serviceAccount, nil, "kelp: "+purpose, 32)
}

// RestoredKeyFile has the service-account key of a restored snapshot of format 1, until the cluster
// state is migrated. The server may have replaced its own since the snapshot.
func RestoredKeyFile(p config.Paths) string { return filepath.Join(p.TLS, "format-1-restored.key") }

// KeepRestoredKey stores the service-account key of a snapshot of format 1 for the migration of its
// cluster state.
func KeepRestoredKey(p config.Paths, serviceAccount []byte) error {
	return atomicfile.Write(RestoredKeyFile(p), serviceAccount, 0o600)
}

// Open decrypts a value that a server with format 1 has encrypted for a purpose.
func Open(p config.Paths, purpose string, sealed []byte, name string) ([]byte, error) {
	own, _ := pki.ServiceAccountFiles(p)
	for _, path := range []string{own, RestoredKeyFile(p)} {
		serviceAccount, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("read service-account key: %w", err)
		}
		if plain, err := OpenWith(serviceAccount, purpose, sealed, name); err == nil {
			return plain, nil
		}
	}
	return nil, fmt.Errorf("decrypt %s: it was encrypted with another key than %s", name, own)
}

// OpenWith is like Open, with the content of a service-account key.
func OpenWith(serviceAccount []byte, purpose string, sealed []byte, name string) ([]byte, error) {
	aead, err := newCipher(serviceAccount, purpose)
	if err != nil {
		return nil, err
	}
	return aead.Open(nil, nil, sealed, []byte(name))
}

func newCipher(serviceAccount []byte, purpose string) (cipher.AEAD, error) {
	key, err := derive(serviceAccount, purpose)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
