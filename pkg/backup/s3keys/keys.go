package s3keys

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"

	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// maxFile limits a credentials file, in bytes.
const maxFile = 1 << 20

// Keys give access to an object store.
type Keys struct {
	Access string `json:"access"`
	Secret string `json:"secret"`
	// Session is the token of temporary keys.
	Session string `json:"session,omitempty"`
}

// ErrProcess is the cause if a file names a program that prints the keys.
var ErrProcess = errors.New("it has a credential_process instead of keys")

// Read returns the keys in a file or pipe. AWS_PROFILE selects a section. Errors name the file.
func Read(file string) (Keys, error) {
	f, err := os.Open(file)
	if err != nil {
		return Keys{}, fmt.Errorf("read keys: %w", err)
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err != nil {
		return Keys{}, fmt.Errorf("read keys: %w", err)
	}
	keys, err := parse(data, os.Getenv("AWS_PROFILE"))
	if err != nil {
		return Keys{}, fmt.Errorf("read keys from %s: %w", file, err)
	}
	return keys, nil
}

// Check returns an error if a key is missing, or was damaged when it was pasted.
func (k Keys) Check() error {
	all := k.Access + k.Secret + k.Session
	switch {
	case k.Access == "" && k.Secret == "":
		return errors.New("found no keys: want aws_access_key_id = KEY and aws_secret_access_key = SECRET, each on a line")
	case k.Access == "":
		return errors.New("the access key (aws_access_key_id) is missing")
	case k.Secret == "":
		return errors.New("the secret key (aws_secret_access_key) is missing")
	case strings.ContainsAny(all, "“”„‘’"):
		return errors.New("a key has typographic quotes: remove them")
	case textfile.CheckPasted(all) != nil, strings.ContainsFunc(all, unicode.IsControl):
		return errors.New("a key has an invisible character: type it again")
	}
	return nil
}

// profile is what one section, row or object of a file contains.
type profile struct {
	Keys
	process bool
}

// separators are ignored in the names of values.
var separators = strings.NewReplacer("_", "", " ", "")

// set records a value if its name is one that some program uses for a key.
func (p *profile) set(name, value string) {
	name = separators.Replace(strings.ToLower(name))
	name = strings.TrimPrefix(strings.TrimPrefix(name, "export"), "aws")
	value = strings.TrimSpace(value)
	switch name {
	case "accesskeyid", "accesskey":
		p.Access = value
	case "secretaccesskey", "secretkey":
		p.Secret = value
	case "sessiontoken":
		p.Session = value
	case "credentialprocess":
		p.process = value != ""
	}
}
