package volumes

import (
	"crypto/rand"
	"strings"
	"time"
)

const (
	// operationsDir is the directory of the operations in the cluster state.
	operationsDir = "volumes/operations"
	// keepFinished is how long the result of an operation is stored.
	keepFinished = 24 * time.Hour
	// maxAttempts is how often a step is tried if it is interrupted.
	maxAttempts = 4
)

// operationKind is what an operation does.
type operationKind string

const (
	kindBackup   operationKind = "backup"
	kindRestore  operationKind = "restore"
	kindMove     operationKind = "move"
	kindUndelete operationKind = "undelete"
	kindPrune    operationKind = "prune"
	kindVerify   operationKind = "verify"
)

// operation is a request for the leader, and how far it has come.
type operation struct {
	// Name is that of its document. Restores and moves are named after the claim, so that only one runs.
	Name string        `json:"name"`
	ID   string        `json:"id"`
	Kind operationKind `json:"kind"`

	Submitted time.Time `json:"submitted"`
	// Accepted is set when a leader has started it, in Epoch.
	Accepted bool      `json:"accepted,omitempty"`
	Epoch    string    `json:"epoch,omitempty"`
	Cancel   bool      `json:"cancel,omitempty"`
	Progress string    `json:"progress,omitempty"`
	Finished time.Time `json:"finished,omitzero"`
	Error    string    `json:"error,omitempty"`

	Backup   *BackupRequest `json:"backup,omitempty"`
	Transfer *transfer      `json:"transfer,omitempty"` // of a restore or move
	Sets     []string       `json:"sets,omitempty"`     // to verify
	Verified []Verified     `json:"verified,omitempty"`
}

func newID() string { return strings.ToLower(rand.Text()[:16]) }

func newOperation(kind operationKind) operation {
	id := newID()
	return operation{Name: string(kind) + "." + id, ID: id, Kind: kind, Submitted: time.Now()}
}

// newTransfer returns the operation for a transfer, at its first step.
func newTransfer(kind operationKind, t transfer) operation {
	op := newOperation(kind)
	t.Step = stepInspect
	op.Name, op.Transfer = transferName(t.Claim), &t
	return op
}

// transferName returns the name of the restore or move of a claim.
func transferName(claim string) string { return "claim." + strings.Replace(claim, "/", ".", 1) }

func operationDocument(name string) string { return operationsDir + "/" + name }

// active reports whether the operation exists and has not finished.
func (o operation) active() bool { return o.ID != "" && o.Finished.IsZero() }

// BackupRequest describes a set to create.
type BackupRequest struct {
	Name string   `json:"name"`
	To   Location `json:"to"`
	// Claims limits the set to these claims, as namespace/name, even if they are excluded.
	Claims     []string `json:"claims,omitempty"`
	Standalone bool     `json:"standalone,omitempty"`
}

// Verified is the result of the verification of a repository.
type Verified struct {
	Claim      string `json:"claim"`
	Repository string `json:"repository"`
	Problem    string `json:"problem,omitempty"`
}
