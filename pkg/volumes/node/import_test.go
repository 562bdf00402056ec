package node

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/tests/need"
)

func shellIn(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-euc", script)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out, err := cmd.Output()
	must(t, err)
	return string(out)
}

func importSource(t *testing.T, s *Source, dir string) error {
	var stream bytes.Buffer
	if err := s.Send(t.Context(), &stream, nil); err != nil {
		return err
	}
	return unpack(t.Context(), &stream, dir)
}

func importArchive(t *testing.T, archive, dir string) error {
	s, err := ArchiveSource(t.Context(), strings.NewReader(archive))
	if err != nil {
		return err
	}
	return importSource(t, s, dir)
}

func archiveOf(t *testing.T, entries ...tar.Header) string {
	var text strings.Builder
	w := tar.NewWriter(&text)
	for _, e := range entries {
		e.Uid, e.Gid, e.Mode = os.Getuid(), os.Getgid(), 0o700
		must(t, w.WriteHeader(&e))
		_, err := w.Write(make([]byte, e.Size))
		must(t, err)
	}
	must(t, w.Close())
	return text.String()
}

func TestImportKeepsFilesAsTheyAre(t *testing.T) {
	need.Privileges(t)
	need.Programs(t, "find", "gzip", "tar", "zstd")
	t.Parallel()
	from := t.TempDir()
	shellIn(t, from, `mkdir -p dir/empty; seq 50000 >dir/file; ln dir/file second; ln second third; ln -s /missing link; mkfifo fifo
		mknod whiteout c 0 0; touch "$(printf 'raw\377\nname')"; truncate -s 20M holes; echo middle >>holes; truncate -s 40M holes
		chown -hR 999:70000 .; chmod 4750 second; chmod 2500 dir; chmod 0710 .; touch -hd '2001-02-03 04:05:06.789' . * dir/*`)
	const acl = "\x02\x00\x00\x00" + "\x01\x00\x07\x00\xff\xff\xff\xff" + "\x02\x00\x05\x00\x07\x00\x00\x00" +
		"\x04\x00\x05\x00\xff\xff\xff\xff" + "\x10\x00\x05\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff"
	capability := append([]byte("\x01\x00\x00\x02\x00\x04"), make([]byte, 14)...)
	must(t, unix.Setxattr(from+"/dir", defaultACL, []byte(acl), 0), unix.Setxattr(from+"/holes", accessACL, []byte(acl), 0),
		unix.Setxattr(from+"/second", "user.raw", []byte("\x00\xff"), 0), unix.Setxattr(from+"/second", "user.empty", nil, 0),
		unix.Setxattr(from+"/second", "security.capability", capability, 0))

	copies, times := t.TempDir(), shellIn(t, from, "stat -c '%x %z' . dir second")
	s, err := DirectorySource(t.Context(), from, copies)
	must(t, err, importSource(t, s, copies+"/directory"))
	if now := shellIn(t, from, "stat -c '%x %z' . dir second"); now != times {
		t.Errorf("the times of the source have changed from\n%sto\n%s", times, now)
	}
	must(t, importArchive(t, shellIn(t, from, "tar --xattrs --sparse -cz . ./second"), copies+"/gzip"),
		importArchive(t, shellIn(t, from, "find . -depth -print0 | tar --xattrs --zstd -c --no-recursion --null -T -"), copies+"/children-first"))

	const list = `find . -printf '%p %M %U:%G %n %T@ %l\n' | sort; [ "$(du -sm . | cut -f1)" -lt 5 ]`
	want, err := digestOf(t.Context(), from, "", maxLinked)
	must(t, err)
	for _, name := range []string{"directory", "gzip", "children-first"} {
		got, err := digestOf(t.Context(), copies+"/"+name, "", maxLinked)
		must(t, err)
		if a, b := shellIn(t, from, list), shellIn(t, copies+"/"+name, list); a != b || *got != *want {
			t.Errorf("%s: the copy has another digest or list:\n%swant\n%s", name, b, a)
		}
	}
}

func TestImportRejectsEachTruncatedArchive(t *testing.T) {
	t.Parallel()
	need.Programs(t, "gzip", "tar", "zstd")
	whole := archiveOf(t, tar.Header{Name: "zeros", Size: 2049}, tar.Header{Name: strings.Repeat("long", 50), Size: 1024})
	must(t, importArchive(t, whole, t.TempDir()+"/data"))
	for n := 0; n < len(whole); n += 128 {
		if importArchive(t, whole[:n], t.TempDir()+"/data") == nil {
			t.Errorf("%d of %d bytes were accepted", n, len(whole))
		}
	}
	compressed := shellIn(t, t.TempDir(), "tar -cz .")
	for want, archive := range map[string]string{
		"truncated": compressed[:len(compressed)-1], "data follows": whole + whole, "is empty": archiveOf(t), "want a tar": "hello",
		"ACL would be lost": archiveOf(t, tar.Header{Name: "file", PAXRecords: map[string]string{"SCHILY.acl.access": "mask::r--"}}),
	} {
		expectError(t, importArchive(t, archive, t.TempDir()+"/data"), want)
	}
}

func TestImportWritesNothingOutsideTheVolume(t *testing.T) {
	t.Parallel()
	need.Programs(t, "find")
	top := t.TempDir()
	const list = `rm -rf data; ls; find other -printf '%p %M %n %s %C@\n'`
	before := shellIn(t, top, "mkdir other; echo kept >other/file;"+list)
	link := func(kind byte, name, to string) tar.Header {
		return tar.Header{Typeflag: kind, Name: name, Linkname: to}
	}
	toOther := link(tar.TypeSymlink, "link", top+"/other")
	for _, c := range []struct {
		want    string // in the error
		entries []tar.Header
	}{
		{"outside the volume", []tar.Header{{Name: "a/../../other/new"}}},
		{"outside the volume", []tar.Header{{Name: top + "/other/new"}}},
		{"outside the volume", []tar.Header{link(tar.TypeLink, "hard", "../other/file")}},
		{"without following links", []tar.Header{toOther, {Name: "link/new"}}},
		{"without following links", []tar.Header{toOther, link(tar.TypeLink, "hard", "link/file")}},
		{"is a directory", []tar.Header{link(tar.TypeSymlink, ".", "other")}},
		{"", []tar.Header{toOther, {Name: "link/"}, {Name: "link/new"}}},
		{"", []tar.Header{link(tar.TypeSymlink, "link", "../other/file"), link(tar.TypeLink, "hard", "link"), {Name: "link", Size: 1}}},
	} {
		if err := importArchive(t, archiveOf(t, c.entries...), top+"/data"); c.want == "" {
			must(t, err)
		} else {
			expectError(t, err, c.want)
		}
		if now := shellIn(t, top, list); now != before {
			t.Fatalf("%v changed other files:\n%s", c.entries, now)
		}
	}
}

func TestImportReportsDevicesInsteadOfCreatingThem(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/data"
	s, err := ArchiveSource(t.Context(), strings.NewReader(archiveOf(t, tar.Header{Name: "null", Typeflag: tar.TypeChar, Devmajor: 1, Devminor: 3})))
	must(t, err, importSource(t, s, dir))
	if got := shellIn(t, dir, "ls; stat -c %a ."); got != "777\n" || !strings.Contains(s.Note(), `"null"`) {
		t.Errorf("the files and mode are %q, and the note is %q", got, s.Note())
	}
}

func TestImportFindsDamagedCopyAndChangedSource(t *testing.T) {
	t.Parallel()
	from := t.TempDir()
	shellIn(t, from, "echo precious >file")
	var stream strings.Builder
	s, err := DirectorySource(t.Context(), from, t.TempDir())
	must(t, err, s.Send(t.Context(), &stream, nil))
	damaged := strings.Replace(stream.String(), "precious", "previous", 1)
	expectError(t, unpack(t.Context(), strings.NewReader(damaged), t.TempDir()+"/data"), "differs from the source in its content")

	s, err = DirectorySource(t.Context(), from, t.TempDir())
	must(t, err)
	shellIn(t, from, "echo more >>file")
	expectError(t, s.Send(t.Context(), io.Discard, nil), "have changed")
	_, err = DirectorySource(t.Context(), from, from+"/kelp/storage")
	expectError(t, err, "contains the volumes")
}

func TestImportEndsWhileItsInputIsSilent(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	must(t, err)
	defer r.Close()
	defer w.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err = ArchiveSource(ctx, r)
	expectError(t, err, "deadline exceeded")
}
