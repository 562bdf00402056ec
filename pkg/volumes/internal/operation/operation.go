package operation

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

const (
	// Dir is the directory of the operations in the cluster state.
	Dir = "volumes/operations"
	// KeepFinished is how long the result of an operation is stored.
	KeepFinished = 24 * time.Hour
	// MaxAttempts is how often a step is tried if it is interrupted.
	MaxAttempts = 4
)

// Kind is what an operation does.
type Kind string

const (
	Backup   Kind = "backup"
	Restore  Kind = "restore"
	Move     Kind = "move"
	Undelete Kind = "undelete"
	Import   Kind = "import"
	// Rebind binds a volume to its directory in the current storage directory of its node.
	Rebind Kind = "rebind"
	// Convert makes a volume a subvolume, which can have a standby copy.
	Convert Kind = "conversion"
	Prune   Kind = "prune"
	Verify  Kind = "verify"
	// Estimate finds out whether a backup fits into a directory.
	Estimate Kind = "estimate"
)

// Operation is a request for the leader, and how far it has come.
type Operation struct {
	// Name is that of its document. Restores and moves are named after the claim, so that only one runs.
	Name string `json:"name"`
	ID   string `json:"id"`
	Kind Kind   `json:"kind"`

	Submitted time.Time `json:"submitted"`
	// Accepted is set when a leader has started it, in Epoch.
	Accepted bool      `json:"accepted,omitempty"`
	Epoch    string    `json:"epoch,omitempty"`
	Cancel   bool      `json:"cancel,omitempty"`
	Progress string    `json:"progress,omitempty"`
	Finished time.Time `json:"finished,omitzero"`
	Error    string    `json:"error,omitempty"`
	// Dead are the nodes that a transfer must do without, because a failover or a rescue waits for its end.
	Dead []string `json:"dead,omitempty"`
	// Previous is the operation that the document had before, for a command that still waits for its result.
	Previous *Operation `json:"previous,omitempty"`

	Backup   *BackupRequest `json:"backup,omitempty"`
	Transfer *Transfer      `json:"transfer,omitempty"` // of a restore or move
	Sets     []string       `json:"sets,omitempty"`     // to verify
	AllData  bool           `json:"allData,omitempty"`  // instead of a sample
	Verified []Verified     `json:"verified,omitempty"`

	Estimate  *EstimateRequest `json:"estimate,omitempty"`
	Estimated Estimated        `json:"estimated,omitzero"`
}

// New returns an operation with a new ID.
func New(kind Kind) Operation {
	id := job.NewID()
	return Operation{Name: string(kind) + "." + id, ID: id, Kind: kind, Submitted: time.Now()}
}

// NewTransfer returns the operation for a transfer, at its first step.
func NewTransfer(kind Kind, t Transfer) Operation {
	op := New(kind)
	t.Step = StepInspect
	if t.Batch != nil {
		t.Step = StepJoin
	}
	op.Name, op.Transfer = TransferName(t.Claim), &t
	return op
}

// TransferName returns the name of the restore or move of a claim.
func TransferName(claim string) string { return "claim." + strings.Replace(claim, "/", ".", 1) }

// Document returns the name of an operation in the cluster state.
func Document(name string) string { return Dir + "/" + name }

// Active reports whether the operation exists and has not finished.
func (o Operation) Active() bool { return o.ID != "" && o.Finished.IsZero() }

// Swapped reports whether the operation is an active transfer that has put a new directory in place for good.
func (o Operation) Swapped() bool {
	t := o.Transfer
	return o.Active() && t != nil && !t.Reversible() && t.Failed == "" && !t.Kept
}

// Needs reports whether the operation is an active transfer that has jobs for a node.
func (o Operation) Needs(node string) bool {
	t := o.Transfer
	if !o.Active() || t == nil || node == "" {
		return false
	}
	return node == t.Target || (node == t.Source && !t.Lost)
}

// OrPrevious returns the previous operation of the document if that has an ID, and otherwise this one.
func (o Operation) OrPrevious(id string) Operation {
	if o.Previous != nil && o.Previous.ID == id {
		return *o.Previous
	}
	return o
}

// after returns the operation as the successor of another in its document.
func (o Operation) after(last Operation) Operation {
	if last.ID != "" {
		last.Previous = nil
		o.Previous = &last
	}
	return o
}

// BackupRequest describes a set to create.
type BackupRequest struct {
	Name string              `json:"name"`
	To   repository.Location `json:"to"`
	// Claims limits the set to these claims, as namespace/name, even if they are excluded.
	Claims     []string `json:"claims,omitempty"`
	Standalone bool     `json:"standalone,omitempty"`
	// Scheduled is set if no person has asked for the set.
	Scheduled bool `json:"scheduled,omitempty"`
	// StartOver accepts a location that has lost all earlier backups.
	StartOver bool `json:"startOver,omitempty"`
	// Original is the name of the snapshot that a person has saved on another server, if the set is its second copy.
	Original string `json:"original,omitempty"`
	// Order lists claims in the order of their backups on each node. Other claims come first.
	Order []string `json:"order,omitempty"`
	// Refused are the volumes that do not fit into the location.
	Refused []Refusal `json:"refused,omitempty"`
}

// Refusal is a volume that a backup leaves out.
type Refusal struct {
	Claim  string `json:"claim"`
	Reason string `json:"reason"`
}

// Verified is the result of the verification of a repository.
type Verified struct {
	AllData    bool   `json:"allData,omitempty"` // was read
	Claim      string `json:"claim"`
	Repository string `json:"repository"`
	Problem    string `json:"problem,omitempty"`
}

// ErrExists is returned by Submit if another backup has the name.
var ErrExists = errors.New("a backup with this name exists")

// Store keeps operations in the cluster state.
type Store struct{ Documents *state.Store }

// List returns all operations, by name.
func (s Store) List(ctx context.Context) (map[string]Operation, error) {
	return state.List[Operation](ctx, s.Documents, Dir)
}

// Get returns an operation, which is zero if there is none.
func (s Store) Get(ctx context.Context, name string) (Operation, error) {
	return state.Get[Operation](ctx, s.Documents, Document(name))
}

// BusyError reports a claim that has an operation already.
type BusyError struct{ Running Operation }

// Error implements error.
func (e BusyError) Error() string {
	article := "a"
	if e.Running.Kind == Undelete || e.Running.Kind == Import {
		article = "an"
	}
	return fmt.Sprintf("%s %s of claim %s is in progress", article, e.Running.Kind, e.Running.Transfer.Claim)
}

// Hint returns what to do.
func (e BusyError) Hint() string {
	return "kelp volume list shows it, and kelp volume cancel " + e.Running.Transfer.Claim + " ends it"
}

// Submit stores a new operation. It is safe to repeat.
func (s Store) Submit(ctx context.Context, op Operation) error {
	return state.Update(ctx, s.Documents, Document(op.Name), func(now *Operation) error {
		switch {
		case now.ID == op.ID:
		case now.ID != "" && op.Kind == Backup:
			return ErrExists
		case now.Active():
			return BusyError{*now}
		default:
			*now = op.after(*now)
		}
		return nil
	})
}

// SubmitAfter is Submit for a transfer that was decided while another one was the claim's last. It returns
// ErrReplaced if one has come between them.
func (s Store) SubmitAfter(ctx context.Context, op, last Operation) error {
	return state.Update(ctx, s.Documents, Document(op.Name), func(now *Operation) error {
		if now.ID != last.ID || last.Active() {
			return ErrReplaced
		}
		*now = op.after(*now)
		return nil
	})
}

// ErrReplaced reports an operation whose document is gone, or has another one.
var ErrReplaced = errors.New("the operation no longer exists")

// Update changes the document of an operation, and op with it.
func (s Store) Update(ctx context.Context, op *Operation, change func(*Operation)) error {
	var changed Operation
	if err := state.Update(ctx, s.Documents, Document(op.Name), func(now *Operation) error {
		if now.ID != op.ID {
			return ErrReplaced
		}
		change(now)
		changed = *now
		return nil
	}); err != nil {
		return err
	}
	*op = changed
	return nil
}

// The reasons for which the leader ends an operation early.
var (
	ErrCanceled = job.Failf("canceled")
	ErrExpired  = job.Failf("expired: no leader accepted it within an hour")
	ErrRestored = job.Failf("canceled by a restore or reset of the cluster")
)
