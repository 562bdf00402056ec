package volumedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// maxHistories limits the histories of pairs that have ended.
const maxHistories = 256

// Mark is the place of a standby copy in the history of its pair. One of format 5 has only a name.
type Mark struct {
	// Name is that of the snapshot. It is random, and "" if there is no copy.
	Name string `json:"name,omitempty"`
	// Run is the random ID of a series of copies, each of which has replaced the one before it.
	Run string `json:"run,omitempty"`
	// Number counts the copies of the run, from 1.
	Number uint64 `json:"number,omitempty"`
}

func (s Storage) historyDir() string { return filepath.Join(s.dir, standbyDir, "history") }

// HistoryFile returns the file in which the primary of a pair records its copies. It outlasts the pair.
func (s Storage) HistoryFile(id string) string { return filepath.Join(s.historyDir(), id+".json") }

// Histories returns the IDs of the pairs that have a HistoryFile, the one with the latest change first.
func (s Storage) Histories() (ids []string, _ error) {
	entries, err := os.ReadDir(s.historyDir())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list histories of standby copies: %w", err)
	}
	var files []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil { // otherwise it was just removed
			files = append(files, info)
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, file := range files {
		if id := strings.TrimSuffix(file.Name(), ".json"); ValidID(id) {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// PruneHistories deletes the oldest histories of pairs that have ended, if there are too many.
func (s Storage) PruneHistories() error {
	ids, err := s.Histories()
	ended := slices.DeleteFunc(ids, func(id string) bool { return exists(s.PairDir(Sending, id)) })
	failed := []error{err}
	for _, id := range ended[min(len(ended), maxHistories):] {
		failed = append(failed, atomicfile.Remove(s.HistoryFile(id)))
	}
	return errors.Join(failed...)
}

// ListDiverged returns the standby copies in the trash that can have writes which their volumes lack.
func (t Trash) ListDiverged() ([]Entry, error) {
	all, err := t.List()
	return slices.DeleteFunc(all, func(e Entry) bool { return !e.Diverged }), err
}
