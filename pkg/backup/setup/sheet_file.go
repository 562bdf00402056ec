package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// checkSheetFile returns an error unless kelp can create a file that only its owner reads, without replacing
// anything but an earlier sheet.
func checkSheetFile(file string) error {
	if err := checkReplaceable(file); err != nil {
		return err
	}
	probe, err := os.CreateTemp(filepath.Dir(file), ".kelp-sheet-*")
	if err != nil {
		return fmt.Errorf("create a file in %s: %w", filepath.Dir(file), errors.Unwrap(err))
	}
	defer os.Remove(probe.Name())
	defer probe.Close()
	info, err := probe.Stat()
	if err == nil && info.Mode().Perm()&0o077 != 0 {
		return hint.New("the file system of "+file+" lets other users read the token", "write the sheet to another file system, and copy it from there")
	}
	return err
}

func checkReplaceable(file string) error {
	info, err := os.Lstat(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return hint.New(file+" is not a regular file", "name a new file for the recovery sheet")
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	start, err := io.ReadAll(io.LimitReader(f, int64(len(sheetTitle))))
	if err == nil && len(start) > 0 && string(start) != sheetTitle {
		return hint.New(file+" exists, and is no recovery sheet", "name a new file for the recovery sheet")
	}
	return err
}

// CheckApart returns an error if the file of the sheet would be stored with the backups that its token opens.
func (o SheetOutput) CheckApart(ctx context.Context, next config.Config) error {
	if o.file == "" || next.S3.Enabled() {
		return nil
	}
	if err := disk.Responds(ctx, next.Snapshots.SharedDir); err != nil {
		return err
	}
	backups, err := filepath.EvalSymlinks(next.Snapshots.SharedDir)
	if err != nil {
		return nil // then the sheet, whose directory exists, is not in it
	}
	dir, err := filepath.EvalSymlinks(filepath.Dir(o.file))
	if err == nil && strings.HasPrefix(dir+"/", backups+"/") {
		return hint.New("the recovery sheet contains the token, which must not be stored with the backups in "+backups, "name a file in another directory")
	}
	return err
}
