// Command mkreleases changes the list of releases in a file, and signs it with the next serial number.
// Its arguments are published copies of the list, which it merges into that file. scripts/releases runs it.
package main

import (
	"crypto"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/client-go/util/keyutil"

	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

// validity is how long clusters accept a list.
const validity = 90 * 24 * time.Hour

type options struct {
	list, key, trusted string
	published          []string
	create             bool
	add, url           string
	withdraw, manual   string
}

func main() {
	var o options
	flag.StringVar(&o.list, "list", "releases.json", "`file` of the list")
	flag.StringVar(&o.key, "key", "", "`file` of the private key")
	flag.StringVar(&o.trusted, "trusted", "", "`file` with other public keys that may have signed the list")
	flag.BoolVar(&o.create, "create", false, "start an empty list if the file does not exist")
	flag.StringVar(&o.add, "add", "", "add the release in this `directory`, which make dist has built from this source")
	flag.StringVar(&o.url, "url", "", "`address` of that directory")
	flag.StringVar(&o.withdraw, "withdraw", "", "mark this `version` as withdrawn")
	flag.StringVar(&o.manual, "manual", "", "mark this `version` as one that needs a person")
	flag.Parse()
	o.published = flag.Args()
	if err := o.run(time.Now().UTC().Truncate(time.Second)); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func (o options) run(now time.Time) error {
	private, err := keyutil.PrivateKeyFromFile(o.key)
	if err != nil {
		return err
	}
	key, ok := private.(crypto.Signer)
	if !ok {
		return fmt.Errorf("the key in %s cannot sign", o.key)
	}
	keys, err := o.trustedKeys(key.Public())
	if err != nil {
		return err
	}
	list, err := o.read(keys)
	if err != nil {
		return err
	}
	if err := o.change(&list, now); err != nil {
		return err
	}
	list.Serial = max(list.Serial+1, now.Unix()) // so clusters also accept a list that had to start again
	list.Expires = now.Add(validity)
	text, err := list.Sign(key)
	if err != nil {
		return err
	}
	if err := os.WriteFile(o.list+".new", text, 0o644); err != nil {
		return err
	}
	fmt.Printf("signed a list of %d releases; sign it again before %s\n", len(list.Releases), list.Expires.Format(time.DateOnly))
	for _, r := range list.Releases {
		if r.Withdrawn {
			fmt.Println("withdrawn:", r.Version)
		}
	}
	return os.Rename(o.list+".new", o.list)
}

// trustedKeys returns the keys that may have signed the list.
func (o options) trustedKeys(own crypto.PublicKey) (releases.Keys, error) {
	keys := releases.Keys{own}
	if o.trusted == "" {
		return keys, nil
	}
	others, err := keyutil.PublicKeysFromFile(o.trusted)
	if err != nil {
		return nil, err
	}
	for _, key := range others {
		keys = append(keys, key)
	}
	return keys, nil
}

func (o options) change(list *releases.List, now time.Time) error {
	if o.add != "" {
		r, err := describe(o.add)
		if err != nil {
			return err
		}
		r.URL = o.url
		r.Date = now
		add(list, r)
	}
	for _, version := range []string{o.withdraw, o.manual} {
		if version != "" && list.Find(version) == nil {
			return fmt.Errorf("the list has no release %q", version)
		}
	}
	if o.withdraw != "" {
		list.Find(o.withdraw).Withdrawn = true
	}
	if o.manual != "" {
		list.Find(o.manual).Manual = true
	}
	return nil
}

func describe(dist string) (releases.Release, error) {
	version, err := os.ReadFile(filepath.Join(dist, "version"))
	if err != nil {
		return releases.Release{}, err
	}
	r := releases.Built(strings.TrimSpace(string(version)))
	r.Checksums = map[string]string{}
	for _, arch := range []string{"amd64", "arm64"} {
		text, err := os.ReadFile(filepath.Join(dist, "kelp-"+arch+".sha256"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return r, err
		}
		if _, err := os.Stat(filepath.Join(dist, "kelp-"+arch+".sig")); err != nil {
			return r, fmt.Errorf("the release is not signed: %w", err)
		}
		r.Checksums[arch], _, _ = strings.Cut(string(text), " ")
	}
	return r, nil
}
