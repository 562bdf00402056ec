package restic

import (
	"bytes"
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// maxLine limits a line of restic, in bytes. The rest is dropped.
	maxLine = 64 << 10
	// maxComplaints is how many of restic's errors are kept: the first ones and the last.
	maxComplaints = 3
	// maxComplaint limits each of them, in bytes.
	maxComplaint = 300
)

// lines is a writer that calls a function with each line.
type lines struct {
	each    func([]byte)
	pending []byte
}

func (l *lines) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		l.pending = append(l.pending, line[:min(len(line), maxLine-len(l.pending))]...)
		if line[len(line)-1] == '\n' {
			if text := bytes.TrimSpace(l.pending); len(text) > 0 {
				l.each(text)
			}
			l.pending = l.pending[:0]
		}
	}
	return len(p), nil
}

// message is a line of restic --json.
type message struct {
	Type       string `json:"message_type"`
	Done       int64  `json:"bytes_done"`
	Restored   int64  `json:"bytes_restored"`
	Skipped    int64  `json:"bytes_skipped"`
	Total      int64  `json:"total_bytes"`
	Processed  int64  `json:"total_bytes_processed"`
	Added      int64  `json:"data_added_packed"`
	Stored     int64  `json:"total_size"`
	SnapshotID string `json:"snapshot_id"`
	Message    string `json:"message"`
	Item       string `json:"item"`
	Path       string `json:"path"`
	Modifier   string `json:"modifier"`
	During     string `json:"during"`
	Error      struct {
		Message string `json:"message"`
	} `json:"error"`
}

// output is what restic has printed.
type output struct {
	target   string // of a restore; its long path would hide the cause of an error
	progress func(done, total int64)
	each     func(message)
	summary  message
	ids      []string // the lines that are IDs

	complaints []string
	unreadable string // the first file of a backup that exists and could not be read, with the reason
}

var fullID = regexp.MustCompile(`^[0-9a-f]{64}$`)

// restURL matches the URL of a REST server, which is long and of no use to the reader of an error.
var restURL = regexp.MustCompile(`"?(rest:)?https://[^" ]+"?`)

// result handles a line of the standard output.
func (o *output) result(line []byte) {
	var m message
	switch {
	case fullID.Match(line):
		o.ids = append(o.ids, string(line))
	case json.Unmarshal(line, &m) != nil:
	case o.each != nil:
		o.each(m)
	case m.Type == "summary":
		o.summary = m
	case m.Type == "status" && o.progress != nil:
		o.progress(m.Done+m.Restored+m.Skipped, m.Total)
	}
}

// complaint handles a line of the standard error.
func (o *output) complaint(line []byte) {
	var m message
	_ = json.Unmarshal(line, &m) // other lines are text, and a field of an unexpected type stays empty
	text := cmp.Or(m.Message, m.Error.Message, string(line))
	if m.Type == "error" {
		if m.During == "scan" || strings.HasSuffix(text, syscall.ENOENT.Error()) {
			return
		}
		o.unreadable = cmp.Or(o.unreadable, text)
	}
	text = restURL.ReplaceAllString(text, "the server")
	if o.target != "" {
		text = strings.ReplaceAll(text, o.target+"/", "")
	}
	short := printable.Shorten(text, maxComplaint)
	if isStackTrace(text) || slices.Contains(o.complaints, short) {
		return
	}
	o.complaints = append(o.complaints[:min(len(o.complaints), maxComplaints-1)], short)
}

// isStackTrace reports whether a line belongs to the stack trace that restic adds to some errors.
func isStackTrace(line string) bool {
	return !strings.Contains(line, " ") && (strings.Contains(line, ".") || strings.Contains(line, "/"))
}
