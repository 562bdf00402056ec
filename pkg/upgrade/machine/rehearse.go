package machine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/child"
)

// rehearsalTimeout is the limit for the rehearsal, which reads and writes the whole datastore.
const rehearsalTimeout = 15 * time.Minute

// Rehearse is a hidden command of the new program. It reads a Rehearsal from its standard input.
const Rehearse = "rehearse"

// rehearse saves a snapshot on a server, and checks with the new program that it can start. It
// returns the name of the snapshot, even with an error.
func (u *Upgrade) rehearse(ctx context.Context, r Request, candidate string, to Version) (saved string, err error) {
	if r.takesBack {
		return "", nil
	}
	snapshot := save.Pinned(store.BeforeUpgrade)
	if r.Unattended {
		snapshot = save.Request{Name: store.BeforeUpdate, Reason: store.BeforeUpdate}
	}
	ctx, cancel := context.WithTimeout(ctx, rehearsalTimeout)
	defer cancel()
	file := ""
	if u.Running.Role == "server" {
		e, err := save.Live(ctx, save.SourceOf(u.Config), snapshot)
		if err != nil {
			return "", fmt.Errorf("save snapshot before the upgrade: %w", err)
		}
		saved, file = e.Name, e.Location
		u.Progress.Step("saved snapshot " + saved)
	}
	command := child.Command(ctx, candidate, "upgrade", Rehearse)
	command.Env = u.Running.Env
	command.Stdin = strings.NewReader(strings.Join(append([]string{file, u.Running.Role}, u.Running.Args...), "\x00"))
	out, err := command.CombinedOutput()
	if err != nil {
		return saved, fmt.Errorf("kelp %s cannot start on this machine: %w", to.Kelp, programError(out, err))
	}
	u.Progress.Step("kelp " + to.Kelp + " accepts the configuration and the data")
	if r.Unattended && saved != "" { // the new one has just proved that it opens
		if err := store.OwnerOf(u.Config).Located().PruneUpdates(saved); err != nil {
			u.Progress.Stepf("could not delete the snapshots of earlier updates: %v", err)
		}
	}
	return saved, nil
}

// Rehearsal is the input of the rehearsal.
type Rehearsal struct {
	Snapshot string // the path; empty on an agent
	Role     string
	Args     []string
}

// ParseRehearsal parses the input of the rehearsal.
func ParseRehearsal(text []byte) (Rehearsal, error) {
	words := strings.Split(string(text), "\x00")
	if len(words) < 2 || words[1] != "server" && words[1] != "agent" {
		return Rehearsal{}, errors.New("this command is for internal use by kelp upgrade")
	}
	return Rehearsal{Snapshot: words[0], Role: words[1], Args: words[2:]}, nil
}

// programError returns the error that a program printed, or its last lines.
func programError(out []byte, err error) error {
	const last = 5
	text := string(bytes.TrimSpace(out))
	if _, message, found := strings.Cut("\n"+text, "\nerror: "); found {
		return errors.New(message)
	}
	lines := strings.Split(text, "\n")
	if text = strings.Join(lines[max(0, len(lines)-last):], "\n"); text == "" {
		return err
	}
	return fmt.Errorf("%w: %s", err, text)
}
