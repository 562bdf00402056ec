package machine

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"

	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

// errNotSigned is returned if a program has no signature of a trusted key.
var errNotSigned = errors.New("the program is not signed")

// needsSignature reports whether the program must have a signature. A checksum in the request takes
// the place of the build's keys, because its author has chosen exactly that program. That is how
// install.sh and kelp upgrade --cluster pass on a program that they have verified.
func (r Request) needsSignature() bool {
	if r.PublicKey != "" {
		return true
	}
	return builtinKeys != "" && r.SHA256 == "" && !r.ranBefore
}

// checkSignature verifies the .sig file next to the program, if the request needs one.
func (u *Upgrade) checkSignature(ctx context.Context, s source, r Request, sum string) error {
	if !r.needsSignature() {
		return nil
	}
	file := s.withSuffix(".sig")
	signature, err := file.text(ctx, u.Client)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("read signature of %s: %w: %s does not exist", s, errNotSigned, file)
		return hint.Wrap(err, "put the release's .sig file next to the binary; for an unsigned build of your own, pass only its checksum with --sha256")
	}
	if err != nil {
		return fmt.Errorf("read signature of %s: %w", s, err)
	}
	if err := verifySignature(r.PublicKey, signature, sum); err != nil {
		return fmt.Errorf("verify %s: %w", s, err)
	}
	return nil
}

// verifySignature verifies a signature of a file with the given SHA-256 checksum, as created by
// openssl dgst -sha256 -sign. Without a file of public keys, it uses those of this build.
func verifySignature(keyFile string, signature []byte, sum string) error {
	keys, err := TrustedKeys(keyFile)
	if err != nil {
		return err
	}
	digest, err := hex.DecodeString(sum)
	if err != nil {
		return fmt.Errorf("parse checksum: %w", err)
	}
	if releases.Keys(keys).HaveSigned(digest, signature) {
		return nil
	}
	if keyFile != "" {
		return fmt.Errorf("%w with the key in %s", errNotSigned, keyFile)
	}
	err = fmt.Errorf("%w with a key of this build: it was altered, or has another key", errNotSigned)
	return hint.Wrap(err, "if the publisher has announced a new key, pass it with --public-key")
}
