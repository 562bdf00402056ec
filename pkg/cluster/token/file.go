package token

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// FromConfig returns the token in the configuration. It reports false if there is none.
func FromConfig(cfg config.Config) (t Token, ok bool, err error) {
	return fromSettings("token", cfg.Token, cfg.TokenFile)
}

// fromSettings returns the token in a setting, or in the file that another setting names.
func fromSettings(name, text, file string) (t Token, ok bool, err error) {
	source := name
	if file != "" {
		source = name + "File " + file
		content, err := os.ReadFile(file)
		if err != nil {
			return Token{}, false, fmt.Errorf("read %sFile: %w", name, err)
		}
		text = string(textfile.Decode(content))
	} else if text == "" {
		return Token{}, false, nil
	}
	if t, err = parseTyped(text); err != nil {
		return Token{}, false, fmt.Errorf("read %s: %w", source, err)
	}
	return t, true, nil
}

// ServerFromConfig is like FromConfig, but returns an error for an agent token.
func ServerFromConfig(cfg config.Config) (t Token, ok bool, err error) {
	if t, ok, err = FromConfig(cfg); err == nil && t.Role == Agent {
		return Token{}, false, errors.New("the configured token is an agent token: a server needs a server token")
	}
	return t, ok, err
}

// readFile returns the token in a file. It reports false if the file does not exist.
func readFile(path string) (t Token, ok bool, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Token{}, false, nil
	}
	if err != nil {
		return Token{}, false, fmt.Errorf("read the cluster's token: %w", err)
	}
	if t, err = Parse(string(text)); err != nil {
		return Token{}, false, fmt.Errorf("read the cluster's token %s: %w; restore the file from a backup, or remove it to create a new token", path, err)
	}
	return t, true, nil
}

// Check returns an error if the configured token is malformed or differs from the cluster's server
// token.
func Check(cfg config.Config) error {
	path := cfg.Paths().TokenFile
	want, configured, err := ServerFromConfig(cfg)
	if err != nil {
		return err
	}
	current, exists, err := readFile(path)
	if err == nil && !exists { // the first start needs it, too
		_, _, err = fromSettings("agentToken", cfg.AgentToken, cfg.AgentTokenFile)
	}
	if err != nil || !configured || !exists || joined(cfg) {
		return err
	}
	if same, err := pki.IsClusterHash(cfg.Paths(), want.Hash); err != nil {
		return err
	} else if same {
		want.Hash = "" // it may be that of an old CA, which the cluster no longer trusts
	}
	current.Secret = strings.TrimPrefix(current.Secret, "\ufeff") // a stored token can start with the byte order mark of its file
	if !want.Matches(current) && !isTolerated(cfg.Paths(), want) {
		return fmt.Errorf("the configured token differs from the cluster's token in %s: remove token and tokenFile from the configuration, or set them to that token", path)
	}
	return nil
}

// joined reports whether this server joined the cluster of another one. Its configured token was
// for that, and need not be the cluster's server token.
func joined(cfg config.Config) bool {
	known, _, err := membership.Read(cfg.Paths())
	return err == nil && known.Joined()
}

// Ensure writes the default tokens to their files, unless they exist. The server token gets the
// configured secret, or a random one. The cluster's CAs must exist.
func Ensure(cfg config.Config) error {
	if err := Check(cfg); err != nil {
		return err
	}
	path := cfg.Paths().TokenFile
	if _, exists, err := readFile(path); err != nil || exists {
		return err
	}
	hash, err := pki.ClusterHash(cfg.Paths())
	if err != nil {
		return err
	}
	t := New(hash, Server, string(Server))
	if want, configured, err := ServerFromConfig(cfg); err != nil {
		return err
	} else if configured {
		if want.Hash != "" && want.Hash != hash {
			return fmt.Errorf("the configured token belongs to another cluster: it has CA hash %.12s…, this cluster %.12s…; set only a secret as token to create a new cluster, or set server to join the other one", want.Hash, hash)
		}
		t.Secret = want.Secret
	}
	agent := New(hash, Agent, string(Agent))
	if want, configured, err := fromSettings("agentToken", cfg.AgentToken, cfg.AgentTokenFile); err != nil {
		return err
	} else if configured {
		agent.Secret = want.Secret
	}
	// The server token is written last, so that both exist if it does.
	if err := writeFile(cfg.Paths().AgentTokenFile, agent); err != nil {
		return err
	}
	return writeFile(path, t)
}

func writeFile(path string, t Token) error {
	if err := atomicfile.Write(path, []byte(t.Text()+"\n"), 0o600); err != nil {
		return fmt.Errorf("write the cluster's token: %w", err)
	}
	return nil
}

// fileOf returns the path of the default token of a role.
func fileOf(paths config.Paths, role Role) string {
	if role == Server {
		return paths.TokenFile
	}
	return paths.AgentTokenFile
}
