package replica

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs/btrfstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const pairID = "pairpairpa"

// The types of commands and attributes, from fs/btrfs/send.h of Linux.
const (
	cmdSubvol, cmdSnapshot, cmdMkfile, cmdMknod, cmdSymlink, cmdRename = 1, 2, 3, 5, 8, 9
	cmdWrite, cmdClone, cmdEnd, cmdFallocate                           = 15, 16, 21, 23

	atUUID, atCtransid, atIno, atMode, atRdev, atPath, atPathTo, atPathLink, atOffset, atData = 1, 2, 3, 5, 8, 15, 16, 17, 18, 19
	atCloneUUID, atCloneCtransid, atClonePath, atCloneOffset, atCloneLen                      = 20, 21, 22, 23, 24
)

func text(kind uint16, value string) string {
	header := binary.LittleEndian.AppendUint16(nil, kind)
	return string(binary.LittleEndian.AppendUint16(header, uint16(len(value)))) + value
}

func number(kind uint16, value uint64) string {
	return text(kind, string(binary.LittleEndian.AppendUint64(nil, value)))
}

func command(kind uint16, attributes ...string) string {
	whole := append(make([]byte, 10), strings.Join(attributes, "")...)
	binary.LittleEndian.PutUint32(whole, uint32(len(whole)-10))
	binary.LittleEndian.PutUint16(whole[4:], kind)
	binary.LittleEndian.PutUint32(whole[6:], ^crc32.Update(^uint32(0), crc32.MakeTable(crc32.Castagnoli), whole))
	return string(whole)
}

func begin(name string) string {
	return command(cmdSubvol, text(atPath, name), text(atUUID, name+"-uuid-"), number(atCtransid, 1))
}

func create(path string) string { return command(cmdMkfile, text(atPath, path), number(atIno, 257)) }

func write(path, data string) string {
	return command(cmdWrite, text(atPath, path), number(atOffset, 0), text(atData, data))
}

func link(path, target string) string {
	return command(cmdSymlink, text(atPath, path), number(atIno, 258), text(atPathLink, target))
}

func streamOf(commands ...string) string {
	return "btrfs-stream\x00\x01\x00\x00\x00" + strings.Join(commands, "") + command(cmdEnd)
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// server has a pair whose copy has the file "file" with the text "good", and a volume of its own.
type server struct {
	*Store
	t     *testing.T
	clock time.Duration
	own   string
}

func newServer(t *testing.T) *server {
	t.Parallel()
	dir := t.TempDir()
	btrfstest.Mount(t, dir, 300<<20)
	s := &server{t: t, own: dir + "/own"}
	s.Store = NewStore(dir, func() time.Duration { return s.clock })
	must(t, btrfs.Create(t.Context(), s.own), os.WriteFile(s.own+"/secret", []byte("secret"), 0o600))
	must(t, s.Create(t.Context(), standby.Pair{ID: pairID, Primary: "agent", Subvolume: "uuid"}, volumedir.Shape{}))
	if res := s.send("agent", "firstfirst", streamOf(begin("firstfirst"), create("file"), write("file", "good"))); res.Code != http.StatusOK {
		t.Fatalf("a valid stream got %d: %s", res.Code, res.Body)
	}
	return s
}

func (s *server) request(node, method, path, body string) *httptest.ResponseRecorder {
	mux := http.NewServeMux()
	Endpoint{Store: s.Store, Identify: func(*http.Request) string { return node }}.Register(mux.Handle)
	res := httptest.NewRecorder()
	mux.ServeHTTP(res, httptest.NewRequest(method, standby.Path+pairID+path, strings.NewReader(body)))
	return res
}

func (s *server) send(node, name, stream string) *httptest.ResponseRecorder {
	return s.request(node, http.MethodPut, standby.CopyRequest+name+"?age=0s&replaces=firstfirst", stream)
}

// expectFiles checks the content of all files on the disk, except for those of kelp.
func (s *server) expectFiles(after string, want ...string) {
	s.t.Helper()
	var got []string
	must(s.t, filepath.WalkDir(s.dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasSuffix(path, ".json") {
			return err
		}
		content, err := os.ReadFile(path)
		got = append(got, string(content))
		return err
	}))
	if !slices.Equal(got, want) {
		s.t.Fatalf("after %s, the disk has %q, want %q", after, got, want)
	}
}

func TestStreamReachesNoOtherVolume(t *testing.T) {
	s := newServer(t)
	own, err := btrfs.Inspect(s.own)
	must(t, err)
	uuid, err := hex.DecodeString(own.UUID)
	must(t, err)
	const name = "secondseco"
	fromOwn := text(atCloneUUID, string(uuid)) + number(atCloneCtransid, own.Changed)
	clone := func(source, path string) string {
		return command(cmdClone, text(atPath, "file"), number(atOffset, 0), number(atCloneLen, 6), source, text(atClonePath, path), number(atCloneOffset, 0))
	}
	const upwards = "../../../../../own/secret"
	null := command(cmdMknod, text(atPath, "null"), number(atIno, 259), number(atMode, unix.S_IFCHR|0o600), number(atRdev, unix.Mkdev(1, 3)))
	for what, stream := range map[string]string{
		"another volume as the parent": streamOf(command(cmdSnapshot, text(atPath, name), text(atUUID, name+"-uuid-"), number(atCtransid, 1), fromOwn)),
		"a clone from another volume":  streamOf(begin(name), create("file"), clone(fromOwn, "secret")),
		"a clone through ..":           streamOf(begin(name), create("file"), clone(text(atCloneUUID, name+"-uuid-")+number(atCloneCtransid, 1), upwards)),
		"a write through ..":           streamOf(begin(name), write(upwards, "changed")),
		"a write through a link":       streamOf(begin(name), link("out", s.own), write("out/secret", "changed")),
		"a write to the last copy":     streamOf(begin(name), write("../firstfirst/file", "changed")),
		"a write to a device":          streamOf(begin(name), null, write("null", "text")),
		"a link in place of the copy":  streamOf(begin("otherother"), link("../"+name, s.own)),
		"two snapshots":                streamOf(begin("otherother"), begin(name)),
		"a command of version 2":       streamOf(begin(name), command(cmdFallocate)),
		"no stream":                    strings.Repeat("text", 10),
	} {
		if res := s.send("agent", name, stream); res.Code != standby.StatusRejected {
			t.Errorf("%s got %d: %s", what, res.Code, res.Body)
		}
		s.expectFiles(what, "good", "secret")
	}

	s.send("agent", name, streamOf(begin("otherother"), command(cmdRename, text(atPath, "../firstfirst"), text(atPathTo, "../away")), link("../firstfirst", s.own)))
	must(t, s.Promote(t.Context(), pairID))
	s.expectFiles("the promotion of a link", "secret")
}

func TestOnlyPrimarySendsCopies(t *testing.T) {
	s := newServer(t)
	for node, want := range map[string]int{"": http.StatusUnauthorized, "other": http.StatusNotFound} {
		copied := s.send(node, "secondseco", streamOf(begin("secondseco")))
		leased := s.request(node, http.MethodPost, standby.LeaseRequest, "")
		if copied.Code != want || leased.Code != want {
			t.Errorf("node %q got %d and %d", node, copied.Code, leased.Code)
		}
	}
	s.expectFiles("their requests", "good", "secret")
}

func TestCutStreamKeepsLastCopy(t *testing.T) {
	s := newServer(t)
	whole := streamOf(begin("secondseco"), create("file"), write("file", "newer"))
	for size := len(whole) - len(command(cmdEnd)); size >= 0; size -= 19 {
		res := s.send("agent", "secondseco", whole[:size])
		if res.Code != http.StatusInternalServerError {
			t.Errorf("%d bytes got %d: %s", size, res.Code, res.Body)
		}
		s.expectFiles(fmt.Sprint(size, " bytes"), "good", "secret")
	}
	s.send("agent", "secondseco", whole)
	s.expectFiles("the whole stream", "newer", "secret")
}

func TestStreamOfUnknownDescentKeepsLastCopy(t *testing.T) {
	s := newServer(t)
	s.request("agent", http.MethodPut, standby.CopyRequest+"secondseco?age=0s", streamOf(begin("secondseco"), create("file"), write("file", "unrelated")))
	s.expectFiles("the stream", "unrelated", "good", "secret")
}

func TestDivergedCopyIsKeptOnceAfterCrashAndRepetition(t *testing.T) {
	s := newServer(t)
	r, err := s.open(pairID)
	must(t, err)
	must(t, r.putDiverged(t.Context()))
	for range 2 {
		s.Store = NewStore(s.dir, s.now)
		if res := s.request("agent", http.MethodPost, standby.KeepRequest, `{"name": "firstfirst"}`); res.Code != http.StatusOK {
			t.Fatalf("the request got %d: %s", res.Code, res.Body)
		}
		s.expectFiles("the request", "good", "secret")
	}
}

func TestPromotionWaitsForEndOfLeaseAlsoAfterRestart(t *testing.T) {
	s := newServer(t)
	ask := func() int { return s.request("agent", http.MethodPost, standby.LeaseRequest, "").Code }
	if code := ask(); code != http.StatusOK {
		t.Fatalf("the lease got %d", code)
	}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	for range 2 {
		s.clock += standby.QuietTime - time.Second
		if err := s.Promote(impatient, pairID); !strings.Contains(fmt.Sprint(err), "can still run") {
			t.Fatalf("the promotion returned %v", err)
		}
		s.Store = NewStore(s.dir, s.now)
		if code := ask(); code != http.StatusNotFound {
			t.Fatalf("the lease of a closed pair got %d", code)
		}
	}
	s.clock += standby.QuietTime
	must(t, s.Promote(t.Context(), pairID))
	must(t, os.WriteFile(s.storage.Trash().Path(pairID)+"/more", []byte("writable"), 0o600))
	s.expectFiles("the promotion", "good", "writable", "secret")
}
