package setup

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// SheetOutput prints the recovery sheet. A shell empties the file of a redirection before the command starts. So
// such a file first gets the last sheet of this server back, and keeps it if the setup does not finish.
type SheetOutput struct {
	out  io.Writer
	last string // the path of the server's copy
	// refilled is out if that is a file with the last sheet in it, else nil.
	refilled *os.File
}

// OpenSheet returns the SheetOutput of a command. It leaves a file alone that also gets the messages.
func OpenSheet(paths config.Paths, out, messages io.Writer) (SheetOutput, error) {
	o := SheetOutput{out: out, last: filepath.Join(filepath.Dir(paths.Epoch), "recovery-sheet.txt")}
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

// Print prints a sheet in place of the last one.
func (o SheetOutput) Print(sheet Sheet) error {
	if o.refilled != nil {
		if err := o.refilled.Truncate(0); err != nil {
			return err
		}
		if _, err := o.refilled.Seek(0, io.SeekStart); err != nil {
			return err
		}
	}
	if _, err := fmt.Fprint(o.out, sheet); err != nil {
		return err
	}
	return atomicfile.Write(o.last, []byte(sheet.String()), 0o600)
}
