package podlogs

import (
	"bufio"
	"container/heap"
	"encoding/json"
	"io"
	"iter"
	"net/http"
	"slices"
	"time"
)

// maxRecord limits a record in a response. JSON needs up to six bytes for one of a line.
const maxRecord = 8 * maxLine

// Line is a line that a container has written. With Missing, it stands for lines that could not be read.
type Line struct {
	Time      time.Time `json:"time,omitzero"`
	Node      string    `json:"node,omitempty"`
	Pod       string    `json:"pod,omitempty"`
	Container string    `json:"container,omitempty"`
	Text      string    `json:"text"`
	// Missing is why the lines of Node are incomplete.
	Missing string `json:"missing,omitempty"`
}

// record is a line of JSON in a response. The last one has only End, so that a broken connection is noticed.
type record struct {
	Line
	End bool `json:"end,omitempty"`
}

// Respond writes the lines as a response. It sends the header first, so that the client knows that it gets an answer.
func Respond(w http.ResponseWriter, lines iter.Seq[Line]) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	_ = http.NewResponseController(w).Flush() // if the client has left, the first line fails
	buffer := bufio.NewWriterSize(w, 64<<10)
	defer buffer.Flush()
	encoder := json.NewEncoder(buffer)
	for line := range lines {
		if encoder.Encode(record{Line: line}) != nil {
			return
		}
	}
	_ = encoder.Encode(record{End: true}) // the client has left
}

// Decode returns the lines of a response. After an error, the last one has Missing.
func Decode(body io.Reader) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		records := bufio.NewScanner(body)
		records.Buffer(nil, maxRecord)
		for records.Scan() {
			var r record
			if json.Unmarshal(records.Bytes(), &r) != nil {
				break
			}
			if r.End || !yield(r.Line) {
				return
			}
		}
		yield(Line{Missing: "the response has broken off"})
	}
}

// Source has lines in the order of time.
type Source struct {
	// Begins is not after its first line. Merge reads nothing of it before that time.
	Begins time.Time
	Lines  iter.Seq[Line]
}

// Merge returns the lines of all sources in the order of time.
func Merge(sources []Source) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		waiting := slices.SortedStableFunc(slices.Values(sources), func(a, b Source) int { return a.Begins.Compare(b.Begins) })
		var open cursors
		defer func() {
			for _, c := range open {
				c.stop()
			}
		}()
		for len(waiting)+len(open) > 0 {
			if len(waiting) > 0 && (len(open) == 0 || !waiting[0].Begins.After(open[0].line.Time)) {
				c := new(cursor)
				c.next, c.stop = iter.Pull(waiting[0].Lines)
				waiting = waiting[1:]
				if c.advance() {
					heap.Push(&open, c)
				}
				continue
			}
			if !yield(open[0].line) {
				return
			}
			if open[0].advance() {
				heap.Fix(&open, 0)
			} else {
				heap.Pop(&open)
			}
		}
	}
}

type cursor struct {
	line Line
	next func() (Line, bool)
	stop func()
}

func (c *cursor) advance() (hasLine bool) {
	c.line, hasLine = c.next()
	return hasLine
}

// cursors is a heap with the earliest line first.
type cursors []*cursor

// Len implements heap.Interface.
func (h cursors) Len() int { return len(h) }

// Less implements heap.Interface.
func (h cursors) Less(i, j int) bool { return h[i].line.Time.Before(h[j].line.Time) }

// Swap implements heap.Interface.
func (h cursors) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *cursors) Push(c any) { *h = append(*h, c.(*cursor)) }

// Pop implements heap.Interface.
func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
