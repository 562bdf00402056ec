package repository

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"
)

const (
	configFile = "config"
	// listType is the media type of version 2 of the protocol, whose lists have sizes.
	listType = "application/vnd.x.restic.rest.v2"
	// maxFile limits a file, in bytes. restic's packs have at most 128 MiB.
	maxFile = 256 << 20
)

// validFile matches the paths of restic's REST protocol: a type of file, and a name or none.
var validFile = regexp.MustCompile(`^(data|index|keys|locks|snapshots)/([0-9a-f]{64})?$`)

var (
	errBadRequest = errors.New("invalid request")
	errRange      = errors.New("the range is not in the file")
)

// session serves one request of restic for a repository.
type session struct {
	files  Store
	access Access
	// valid returns an error if the grant has ended meanwhile.
	valid func() error
}

func (s session) serve(w http.ResponseWriter, r *http.Request) error {
	file := r.PathValue("file")
	kind, id, _ := strings.Cut(file, "/")
	if kind == "data" && len(id) > 2 {
		file = path.Join(kind, id[:2], id)
	}
	partOfInit := file == configFile || kind == "keys"
	switch {
	case file == "" && r.Method == http.MethodPost:
		return s.need(AccessCreate) // directories are created with their files
	case file != configFile && !validFile.MatchString(r.PathValue("file")):
		return errBadRequest
	case file != configFile && id == "":
		return s.list(w, r, kind)
	case kind == "locks":
		// The grant is the lock. Stored ones would outlive a restic that is killed.
		if r.Method != http.MethodPost && r.Method != http.MethodDelete {
			return fs.ErrNotExist
		}
		_, _ = io.Copy(io.Discard, io.LimitReader(r.Body, 1<<20)) // restic repeats a failed request
		return nil
	case r.Method == http.MethodGet, r.Method == http.MethodHead:
		return s.read(w, r, file)
	case r.Method == http.MethodPost && partOfInit:
		return s.write(r, file, id, AccessCreate)
	case r.Method == http.MethodPost:
		return s.write(r, file, id, AccessAppend)
	case r.Method == http.MethodDelete:
		if err := s.need(AccessDelete); err != nil {
			return err
		}
		return s.files.Remove(r.Context(), file)
	}
	return errBadRequest
}

func (s session) need(a Access) error {
	if s.access < a {
		return errNotGranted
	}
	return nil
}

func (s session) list(w http.ResponseWriter, r *http.Request, kind string) error {
	type entry struct {
		Name string `json:"name"`
		Size int64  `json:"size"`
	}
	if r.Method != http.MethodGet {
		return errBadRequest
	}
	entries := []entry{}
	if kind != "locks" {
		if err := s.files.List(r.Context(), kind, func(name string, size int64) error {
			entries = append(entries, entry{path.Base(name), size})
			return nil
		}); err != nil {
			return err
		}
	}
	w.Header().Set("Content-Type", listType)
	_ = json.NewEncoder(w).Encode(entries) // the client may have disconnected
	return nil
}

func (s session) read(w http.ResponseWriter, r *http.Request, file string) error {
	size, err := s.files.Size(r.Context(), file)
	if err != nil {
		return err
	}
	first, last, status := int64(0), size-1, http.StatusOK
	if wanted := r.Header.Get("Range"); wanted != "" {
		if n, _ := fmt.Sscanf(wanted, "bytes=%d-%d", &first, &last); n == 0 || first < 0 || first > min(last, size-1) {
			return errRange
		}
		last, status = min(last, size-1), http.StatusPartialContent
	}
	length, body := last-first+1, io.ReadCloser(http.NoBody)
	if r.Method == http.MethodGet {
		if body, err = s.files.Get(r.Context(), file, first, length); err != nil {
			return err
		}
		defer body.Close()
	}
	if status == http.StatusPartialContent {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, last, size))
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(length, 10))
	w.WriteHeader(status)
	_, _ = io.CopyN(w, body, length) // restic repeats a request whose response is too short
	return nil
}

// write stores a file. Its name is the hash of its content, so no write changes an existing one.
func (s session) write(r *http.Request, file, id string, needed Access) error {
	if err := s.need(needed); err != nil {
		return err
	}
	if r.ContentLength <= 0 || r.ContentLength > maxFile {
		return fmt.Errorf("%w: a file has 1 to %d bytes", errBadRequest, maxFile)
	}
	body := &checkedBody{from: r.Body, left: r.ContentLength, hash: sha256.New(), id: id, valid: s.valid}
	err := s.files.Put(r.Context(), file, body, r.ContentLength)
	if body.err != nil {
		return body.err
	}
	return err
}

// checkedBody withholds the end of a file unless the content has the hash id, and the grant still
// holds. Without the end, no store keeps the file.
type checkedBody struct {
	from  io.Reader
	left  int64
	hash  hash.Hash
	id    string // "" for the configuration, whose name is no hash
	valid func() error
	err   error
}

func (b *checkedBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	if b.left == 0 {
		return 0, io.EOF
	}
	n, err := b.from.Read(p[:min(int64(len(p)), b.left)])
	b.hash.Write(p[:n])
	switch b.left -= int64(n); {
	case b.left > 0 && err != nil:
		b.err = fmt.Errorf("%w: incomplete file: %s", errBadRequest, err.Error())
	case b.left > 0:
	case b.id != "" && hex.EncodeToString(b.hash.Sum(nil)) != b.id:
		b.err = fmt.Errorf("%w: the name of the file is not its hash", errBadRequest)
	default:
		b.err = b.valid()
	}
	if b.err != nil {
		return 0, b.err
	}
	return n, nil
}
