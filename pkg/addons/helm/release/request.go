package release

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"
)

// Command is the hidden command of kelp that calls Serve.
const Command = "__helm"

// InputsLabel is the label of a release with the hash of what it was installed from.
const InputsLabel = "kelp.io/inputs"

// DefaultTimeout is how long Helm waits for a hook or a deletion, as in helm install.
const DefaultTimeout = 5 * time.Minute

// Request is an operation on a release.
type Request struct {
	Kubeconfig string        `json:"kubeconfig"`
	Name       string        `json:"name"`
	Namespace  string        `json:"namespace"`
	Timeout    time.Duration `json:"timeout"`
	Uninstall  bool          `json:"uninstall,omitempty"`
	// Objects are deleted with Uninstall if they belong to the release, even if that no longer exists.
	Objects []Object `json:"objects,omitempty"`
	// Inspect only lists the objects, and renames the field manager of earlier versions of kelp.
	Inspect bool `json:"inspect,omitempty"`

	// The other fields are for installing and upgrading.

	Chart  Source         `json:"chart"`
	Values []Values       `json:"values,omitempty"` // later ones override earlier ones
	Set    map[string]any `json:"set,omitempty"`    // single values by path; they override Values
	Inputs string         `json:"inputs"`           // hash for InputsLabel

	CreateNamespace bool   `json:"createNamespace,omitempty"`
	TakeOwnership   bool   `json:"takeOwnership,omitempty"` // of objects that exist and belong to no release
	Reinstall       bool   `json:"reinstall,omitempty"`     // uninstall a release whose last upgrade failed
	ServerSide      string `json:"serverSide,omitempty"`    // true, false or auto
	KeepConflicts   bool   `json:"keepConflicts,omitempty"` // fail if another field manager has changed a field
}

// Values are chart values.
type Values struct {
	Origin string `json:"origin"` // for error messages
	Text   string `json:"text"`   // YAML
}

// Response is the result of an operation.
type Response struct {
	Error      string `json:"error,omitempty"` // one line
	Revision   int    `json:"revision,omitempty"`
	Version    string `json:"version,omitempty"` // of the chart
	AppVersion string `json:"appVersion,omitempty"`
	// Objects are those outside the namespace of the release, also after an error.
	Objects []Object `json:"objects,omitempty"`
}

// input is the start of what Serve reads.
type input struct {
	Request
	ArchiveFollows bool `json:"archiveFollows,omitempty"` // the rest is Chart.Stream
}

// Encode returns the request in the form that Serve reads.
func (r Request) Encode() (io.Reader, error) {
	text, err := json.Marshal(input{Request: r, ArchiveFollows: r.Chart.Stream != nil})
	if err != nil {
		return nil, fmt.Errorf("encode request: %w", err)
	}
	if r.Chart.Stream == nil {
		return bytes.NewReader(text), nil
	}
	return io.MultiReader(bytes.NewReader(text), r.Chart.Stream), nil
}

func decodeRequest(in io.Reader) (Request, error) {
	var read input
	decoder := json.NewDecoder(in)
	err := decoder.Decode(&read)
	if read.ArchiveFollows {
		read.Chart.Stream = io.MultiReader(decoder.Buffered(), in)
	}
	return read.Request, err
}

// Serve reads a Request, limits the resources of this process, does what was requested, and writes a
// Response.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	if err := Limits.Enforce(); err != nil {
		return err
	}
	r, err := decodeRequest(in)
	if err != nil {
		return fmt.Errorf("read request: this command is for internal use by kelp: %w", err)
	}
	response, err := r.run(ctx)
	if err != nil {
		response.Error = oneLine(err)
	}
	return json.NewEncoder(out).Encode(response)
}
