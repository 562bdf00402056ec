package setup

import (
	"context"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/term"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// SheetOutput delivers the recovery sheet. Only a terminal and a file that kelp creates get the token.
//
// A shell empties the file of a redirection before the command starts. So such a file first gets the last sheet of
// this server back, and keeps it if the setup does not finish.
type SheetOutput struct {
	out  io.Writer
	file string // gets the sheet instead of out, unless it is ""
	last string // the path of the server's copy, which lacks the token
	// refilled is out if that is a file with the last sheet in it, else nil.
	refilled *os.File
}

// OpenSheet returns the SheetOutput of a command, for a named file or else for out. It leaves a redirection alone
// that also gets the messages.
func OpenSheet(paths config.Paths, file string, out, messages io.Writer) (SheetOutput, error) {
	o := SheetOutput{out: out, last: filepath.Join(filepath.Dir(paths.Epoch), "recovery-sheet.txt")}
	if file != "" {
		var err error
		o.file, err = filepath.Abs(file)
		if err != nil {
			return o, err
		}
		return o, checkSheetFile(o.file)
	}
	info := regularFile(out)
	if info == nil || info.Size() > 0 || os.SameFile(info, regularFile(messages)) {
		return o, nil
	}
	text, err := os.ReadFile(o.last)
	if err != nil {
		return o, nil // This server has printed none.
	}
	o.refilled = out.(*os.File)
	_, err = out.Write(text)
	return o, err
}

// regularFile describes the regular file to which w writes, or returns nil.
func regularFile(w io.Writer) os.FileInfo {
	file, isFile := w.(*os.File)
	if !isFile {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return info
}

// mayGetToken reports whether the sheet stays out of logs.
func (o SheetOutput) mayGetToken() bool {
	out, isFile := o.out.(*os.File)
	isTerminal := isFile && term.IsTerminal(int(out.Fd()))
	return o.file != "" || isTerminal
}

// Deliver writes a sheet, and records in the cluster state if it is a full one.
func (c *Cluster) Deliver(ctx context.Context, sheet Sheet, to SheetOutput) (err error) {
	if !to.mayGetToken() {
		return to.print(sheet)
	}
	sheet.token, err = store.SheetToken(c.Config.Paths())
	if err != nil {
		return err
	}
	if err := to.print(sheet); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return store.RecordFullSheet(ctx, c.Config, c.documents, sheet.token)
}

// print writes a sheet in place of the last one.
func (o SheetOutput) print(sheet Sheet) error {
	if err := o.write(sheet.String()); err != nil {
		return err
	}
	sheet.token = ""
	return atomicfile.Write(o.last, []byte(sheet.String()), 0o600)
}

func (o SheetOutput) write(text string) error {
	if o.file != "" {
		return atomicfile.Write(o.file, []byte(text), 0o600)
	}
	if o.refilled != nil {
		if err := o.refilled.Truncate(0); err != nil {
			return err
		}
		if _, err := o.refilled.Seek(0, io.SeekStart); err != nil {
			return err
		}
	}
	_, err := io.WriteString(o.out, text)
	return err
}
