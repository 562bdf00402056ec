package podlogs

import (
	"bufio"
	"bytes"
	"io"
	"iter"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const (
	// ServerPath is the path on API servers. The name of a node follows.
	ServerPath = "/v1-kelp/pod-logs/"
	// NodePath is the path on the node.
	NodePath = "/pod-logs/"

	// maxLine is the length in bytes at which a line is divided.
	maxLine = 1 << 20
	// timeLag is how much the time of a file can be behind that of its last line.
	timeLag = time.Second
)

// ServeHTTP responds with the lines of a Query. The caller must check that the client is a server of the cluster.
func (k *Keeper) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q, err := ParseQuery(r.URL.Query())
	kubelet := k.kubelet.Load()
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadRequest)
	case k.disabled.Load():
		http.Error(w, Setting+" is set", http.StatusConflict)
	case kubelet == nil:
		http.Error(w, "its kubelet has not started", http.StatusConflict)
	default:
		Respond(w, k.read(kubelet, q))
	}
}

// read opens only the files that were written in the period or later, and reads only those that began before its end.
func (k *Keeper) read(kubelet *Kubelet, q Query) iter.Seq[Line] {
	var sources []Source
	if err := k.keepRunning(kubelet, q.Namespace); err != nil {
		sources = append(sources, Source{Lines: slices.Values([]Line{{Missing: err.Error()}})})
	}
	for _, pattern := range q.patterns(kubelet.root()) {
		paths, _ := filepath.Glob(pattern) // a name is no bad pattern
		for _, path := range paths {
			file, isValid := parsePath(path)
			if !isValid || file.podCreated < q.CreatedSince.Unix() {
				continue
			}
			if info, err := os.Stat(path); err == nil && info.ModTime().Add(timeLag).Before(q.Since) {
				continue
			}
			if begins := firstTime(path); !q.endsBefore(begins) {
				sources = append(sources, Source{Begins: begins, Lines: file.lines(q)})
			}
		}
	}
	return Merge(sources)
}

func (q Query) endsBefore(t time.Time) bool { return !q.Until.IsZero() && t.After(q.Until) }

// firstTime returns zero if the file does not begin with a time.
func firstTime(path string) time.Time {
	file, err := os.Open(path)
	if err != nil {
		return time.Time{}
	}
	defer file.Close()
	start, _ := io.ReadAll(io.LimitReader(file, 64)) // the reader of the lines reports an error
	return parseEntry(start).time
}

// entry is a line of the runtime's format: TIME STREAM TAG TEXT. Its time is zero if it has another format.
type entry struct {
	time         time.Time
	stream, text []byte
	isPartial    bool
}

func parseEntry(line []byte) (e entry) {
	space := []byte(" ")
	stamp, rest, _ := bytes.Cut(line, space)
	if e.time.UnmarshalText(stamp) != nil {
		return entry{}
	}
	e.stream, rest, _ = bytes.Cut(rest, space)
	e.isPartial = bytes.HasPrefix(rest, []byte("P"))
	_, e.text, _ = bytes.Cut(rest, space)
	return e
}

// lines joins the parts into which the runtime has divided long lines. It ends with the lines that the file had
// when it was opened, because a container can write faster than a client reads.
func (f keptFile) lines(q Query) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		err := f.scan(func(t time.Time, text []byte) bool {
			isWanted := !t.Before(q.Since) && !q.endsBefore(t)
			return !isWanted || yield(Line{Time: t, Pod: f.pod, Container: f.container, Text: string(text)})
		})
		if unlessGone(err) != nil {
			yield(Line{Missing: err.Error()})
		}
	}
}

func (f keptFile) scan(yield func(time.Time, []byte) bool) error {
	file, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	entries := bufio.NewScanner(io.LimitReader(file, info.Size()))
	entries.Buffer(nil, maxRecord)
	begun := map[string][]byte{} // by stream
	var last time.Time
	for entries.Scan() {
		e := parseEntry(entries.Bytes())
		if e.time.IsZero() { // a power cut has torn it
			continue
		}
		last = e.time
		if earlier := begun[string(e.stream)]; earlier != nil || e.isPartial {
			e.text = append(earlier, e.text...)
			delete(begun, string(e.stream))
		}
		if e.isPartial && len(e.text) < maxLine {
			begun[string(e.stream)] = e.text
		} else if !yield(e.time, e.text) {
			return nil
		}
	}
	for _, stream := range slices.Sorted(maps.Keys(begun)) {
		if !yield(last, begun[stream]) {
			return nil
		}
	}
	return entries.Err()
}
