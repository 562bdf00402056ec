package main

import (
	"errors"
	"slices"
)

// choice is what CoreDNS runs with.
type choice struct {
	corefile string
	files    []customFile
	notes    []note
}

// choose returns the Corefile with as many of its custom files as CoreDNS accepts. A rejected file
// keeps its text in the previous choice, if it has one. An error means that a trial had no result.
func choose(c configuration, previous []customFile, try func(corefile string) error) (choice, error) {
	all := choice{corefile: c.corefile, files: c.imported()}
	reason, err := reasonOf(try(all.corefile))
	if reason == "" {
		return all, err
	}
	reason, err = reasonOf(try(c.with(nil)))
	if err != nil {
		return all, err
	}
	if reason != "" {
		all.files = previous
		all.notes = []note{{Rejected: true, Reason: reason}}
		return all, nil
	}
	var chosen choice
	for _, f := range unchangedFirst(all.files, previous) {
		if err := chosen.add(c, f, previous, try); err != nil {
			return all, err
		}
	}
	chosen.corefile = c.with(chosen.files)
	return chosen, nil
}

// add adds a file, or else a note and the previous text of the file.
func (chosen *choice) add(c configuration, f customFile, previous []customFile, try func(string) error) error {
	reason, err := chosen.addIfAccepted(c, f, try)
	if reason == "" {
		return err
	}
	chosen.notes = append(chosen.notes, note{Key: f.name, Rejected: true, Reason: reason})
	i := slices.IndexFunc(previous, func(p customFile) bool { return p.name == f.name })
	if i < 0 {
		return nil
	}
	_, err = chosen.addIfAccepted(c, customFile{name: f.name, text: previous[i].text, former: true}, try)
	return err
}

func (chosen *choice) addIfAccepted(c configuration, f customFile, try func(string) error) (reason string, err error) {
	more := append(slices.Clone(chosen.files), f)
	err = try(c.with(more))
	if err == nil {
		chosen.files = more
	}
	return reasonOf(err)
}

// unchangedFirst sorts files so that a new one cannot displace one that is in use.
func unchangedFirst(files, previous []customFile) []customFile {
	var unchanged, changed, added []customFile
	for _, f := range files {
		switch {
		case slices.Contains(previous, f):
			unchanged = append(unchanged, f)
		case slices.ContainsFunc(previous, func(p customFile) bool { return p.name == f.name }):
			changed = append(changed, f)
		default:
			added = append(added, f)
		}
	}
	return slices.Concat(unchanged, changed, added)
}

// reasonOf separates a rejection from other errors.
func reasonOf(err error) (string, error) {
	if reason, rejected := errors.AsType[rejection](err); rejected {
		return string(reason), nil
	}
	return "", err
}
