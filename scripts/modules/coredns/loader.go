package main

import (
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"

	"github.com/coredns/caddy"
	"github.com/coredns/caddy/caddyfile"
)

// loader gives CoreDNS its Corefile: at the start, and whenever it looks for changes.
type loader struct {
	path   string // the value of -conf
	report string // the file for notes
	try    func(path, corefile string, depth trialDepth) error

	mu      sync.Mutex
	started bool
	tried   [sha256.Size]byte // the fingerprint of the configuration that chosen is for
	chosen  choice
}

// install takes over the flag -conf, so that upstream's loader for it finds no file.
func (l *loader) install() {
	flag.Lookup("conf").Value = l
	caddy.RegisterCaddyfileLoader("kelp", l)
}

// String implements flag.Value.
func (l *loader) String() string { return l.path }

// Set implements flag.Value.
func (l *loader) Set(path string) error {
	l.path = path
	return nil
}

// Load implements caddy.Loader.
func (l *loader) Load(serverType string) (caddy.Input, error) {
	switch l.path {
	case "":
		return nil, nil
	case "stdin":
		return caddy.CaddyfileFromPipe(os.Stdin, serverType)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c, err := readConfiguration(l.path)
	if err != nil {
		return nil, err
	}
	corefile := l.corefileFor(c)
	l.started = true
	return caddy.CaddyfileInput{Contents: []byte(corefile), Filepath: l.path, ServerTypeName: serverType}, nil
}

// corefileFor returns the Corefile to run with. It makes trials only after a change.
func (l *loader) corefileFor(c configuration) string {
	current := fingerprint(c)
	if current == l.tried {
		return l.chosen.corefile
	}
	chosen, err := choose(c, l.chosen.files, func(corefile string) error {
		switch {
		case l.started:
			return l.try(c.path, corefile, untilListening)
		case len(c.custom) > 0:
			return l.try(c.path, corefile, untilStarted)
		}
		return nil // nothing could be left out
	})
	if err != nil {
		log.Printf("[WARNING] failed to try the configuration: %v", err)
		return c.corefile
	}
	l.chosen = chosen
	if err := report(l.report, append(chosen.notes, ineffective(c, chosen)...)); err != nil {
		log.Printf("[WARNING] failed to report the state of the configuration: %v", err)
	}
	l.tried = current
	return chosen.corefile
}

// fingerprint changes with the Corefile, the files that it imports, and the other custom files.
func fingerprint(c configuration) [sha256.Size]byte {
	// These imports include the names of nodes. A mistake in a custom file must not hide their changes.
	blocks, parseErr := caddyfile.Parse(c.path, strings.NewReader(c.with(nil)), nil)
	parsed, _ := json.Marshal(blocks) // strings and numbers always have a JSON form
	return sha256.Sum256(fmt.Appendf(parsed, "%#v %v", c, parseErr))
}
