package manifests

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/internal/program"
)

// ParseCommand is the hidden command of kelp that calls ServeParser.
const ParseCommand = "__manifest"

// maxParseTime is the CPU time for a document. It is enough for the largest file on a small board.
const maxParseTime = 10 * time.Minute

// parseRequest is the start of the input of ServeParser. The rest is the text of the document.
type parseRequest struct {
	Limits child.Limits `json:"limits"`
	Line   int          `json:"line"`
	Room   int          `json:"room"` // bytes that aliases may add
}

type parseResponse struct {
	Content content `json:"content"`
	Error   string  `json:"error,omitempty"`
}

// readInChild is part.read in a process that may use an amount of memory, in bytes.
func (p part) readInChild(ctx context.Context, room int, memory uint64) (content, error) {
	limits := child.Limits{CPU: maxParseTime, Memory: memory}
	request, err := json.Marshal(parseRequest{Limits: limits, Line: p.line, Room: room})
	if err != nil {
		return content{}, fmt.Errorf("encode request: %w", err)
	}
	path, err := program.Path()
	if err != nil {
		return content{}, err
	}
	out, err := child.Run(child.Command(ctx, path, ParseCommand), limits, io.MultiReader(bytes.NewReader(request), bytes.NewReader(p.text)))
	switch {
	case ctx.Err() != nil:
		return content{}, ctx.Err()
	case errors.Is(err, child.ErrMemory):
		return content{}, fmt.Errorf("not enough free memory to parse a document of %s: split it into smaller documents, or add memory", printable.Size(len(p.text)))
	case errors.Is(err, child.ErrCPU):
		return content{}, fmt.Errorf("parsing takes more than %s of CPU time: split the document into smaller ones", maxParseTime)
	case err != nil:
		return content{}, fmt.Errorf("run parser: %w", err)
	}
	var response parseResponse
	if err := json.Unmarshal(out, &response); err != nil {
		return content{}, fmt.Errorf("read result of parser: %w", err)
	}
	if response.Error != "" {
		return response.Content, errors.New(response.Error)
	}
	return response.Content, nil
}

// ServeParser limits the resources of this process, parses a document that is too large for the
// daemon, and writes its objects.
func ServeParser(in io.Reader, out io.Writer) error {
	var request parseRequest
	decoder := json.NewDecoder(in)
	if err := decoder.Decode(&request); err != nil {
		return fmt.Errorf("read request: this command is for internal use by kelp: %w", err)
	}
	if err := request.Limits.Enforce(); err != nil {
		return err
	}
	text, err := io.ReadAll(io.MultiReader(decoder.Buffered(), in))
	if err != nil {
		return fmt.Errorf("read document: %w", err)
	}
	var response parseResponse
	response.Content, err = part{text: text, line: request.Line}.read(request.Room)
	if err != nil {
		response.Error = err.Error()
	}
	return json.NewEncoder(out).Encode(response)
}
