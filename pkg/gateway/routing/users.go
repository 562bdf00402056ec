package routing

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/crypto/bcrypt"
)

// Prefixes of password hashes, besides those of bcrypt. FormatSalted is not one of htpasswd.
const (
	FormatSHA1   = "{SHA}"
	FormatMD5    = "$apr1$"
	FormatSalted = "{SSHA256}"
)

// maxCost is the largest cost of a bcrypt hash. A check takes a second with it, and days with 31.
const maxCost = 14

// ParseUsers returns the hashes in the output of htpasswd, by user.
func ParseUsers(htpasswd string) (map[string]string, error) {
	hashes := map[string]string{}
	for line := range strings.Lines(htpasswd) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		name, hash, ok := strings.Cut(line, ":")
		if !ok {
			return nil, errors.New("a line of the users for basic authentication has no colon") // it can be a password
		}
		if !supported(hash) {
			return nil, fmt.Errorf("the password hash of user %s is not supported: create it with htpasswd -B", name)
		}
		hashes[name] = hash
	}
	if len(hashes) == 0 {
		return nil, errors.New("basic authentication has no users")
	}
	return hashes, nil
}

func supported(hash string) bool {
	cost, err := bcrypt.Cost([]byte(hash))
	return err == nil && cost <= maxCost || strings.HasPrefix(hash, FormatSHA1) || strings.HasPrefix(hash, FormatMD5) || strings.HasPrefix(hash, FormatSalted)
}

// HtpasswdOf returns the line for a user whose Secret has the password itself. Nodes can read documents,
// so they get a hash. One of bcrypt would differ, and change the document, at each call.
func HtpasswdOf(user, password, salt string) string { return user + ":" + SaltedHash(password, salt) }

// SaltedHash returns a hash of FormatSalted.
func SaltedHash(password, salt string) string {
	sum := sha256.Sum256([]byte(salt + "$" + password))
	return FormatSalted + salt + "$" + hex.EncodeToString(sum[:])
}
