package machine

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// builtinKeys are the public keys of a signed build: DER in base64, with commas between them.
// scripts/build sets them with the linker.
var builtinKeys string

// publicKeyType is the type of the PEM blocks that openssl pkey -pubout writes.
const publicKeyType = "PUBLIC KEY"

// BuiltinKeys returns the public keys with which this binary verifies upgrades, as PEM. It returns an
// error for an unsigned build.
func BuiltinKeys() ([]byte, error) {
	if builtinKeys == "" {
		return nil, errors.New("this build is not signed, and has no public key")
	}
	var text []byte
	for key := range strings.SplitSeq(builtinKeys, ",") {
		der, err := base64.StdEncoding.DecodeString(key)
		if err != nil {
			return nil, fmt.Errorf("read public key of this build: %w", err)
		}
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: publicKeyType, Bytes: der})...)
	}
	return text, nil
}

// TrustedKeys returns the keys in a file, or those of this build if the name is empty.
func TrustedKeys(file string) ([]crypto.PublicKey, error) {
	if file == "" {
		text, err := BuiltinKeys()
		if err != nil {
			return nil, err
		}
		return parseKeys(text)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read public key: %w", err)
	}
	keys, err := parseKeys(textfile.Decode(text))
	if err != nil {
		return nil, fmt.Errorf("read public key %s: %w", file, err)
	}
	return keys, nil
}

func parseKeys(text []byte) ([]crypto.PublicKey, error) {
	var keys []crypto.PublicKey
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != publicKeyType {
			continue
		}
		key, err := x509.ParsePKIXPublicKey(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("parse key: %w", err)
		}
		switch key.(type) {
		case *ecdsa.PublicKey, *rsa.PublicKey:
			keys = append(keys, key)
		default:
			return nil, fmt.Errorf("the key has type %T: want ECDSA or RSA", key)
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("not a PEM file with a PUBLIC KEY")
	}
	return keys, nil
}
