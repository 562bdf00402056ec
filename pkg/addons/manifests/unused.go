package manifests

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"unicode"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// confirmUnused returns an error unless the objects are still in no manifest. It is the last step before
// they are deleted: a pass can take minutes, and a file that is replaced can be missing for a moment.
func (r *Reconciler) confirmUnused(refs []Ref) error {
	if r.source == nil {
		return nil // a user has named the Addon to delete
	}
	now, err := r.source.reread()
	if err != nil {
		return err
	}
	sameFile := func(a, b File) bool { return a.Path == b.Path && a.Hash == b.Hash && a.Skipped == b.Skipped }
	if !slices.EqualFunc(r.files, now, sameFile) {
		return errChanged
	}
	if r.server == "" {
		return nil // users cannot move objects between packaged manifests
	}
	for _, f := range now {
		if r.unparsed[f.Path] && mayContain(f, refs) {
			return fmt.Errorf("kept objects that may have moved to %s: correct or delete that file", f.Path)
		}
	}
	return nil
}

// mayContain reports whether a file that could not be parsed may contain one of the objects: it has its
// kind and name, or cannot be read.
func mayContain(f File, refs []Ref) bool {
	if f.Err != nil {
		return true
	}
	data, err := f.content()
	if err != nil {
		return true
	}
	wordsOf := func(r Ref) [][]byte { return bytes.FieldsFunc([]byte(r.Kind+" "+r.Name), separatesWords) }
	missing := map[string]bool{}
	for _, r := range refs {
		for _, word := range wordsOf(r) {
			missing[string(word)] = true
		}
	}
	for word := range bytes.FieldsFuncSeq(textfile.Decode(data), separatesWords) {
		delete(missing, string(word))
	}
	return slices.ContainsFunc(refs, func(r Ref) bool {
		return !slices.ContainsFunc(wordsOf(r), func(word []byte) bool { return missing[string(word)] })
	})
}

func separatesWords(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) && c != '-' }

// errEmpty is the problem of a file that had objects, and is empty now. A failed command, a full disk
// and a power cut leave such files.
var errEmpty = errors.New("the file is empty, and its objects are kept; to delete them, delete the file")

func isEmpty(data []byte) bool { return len(bytes.TrimSpace(textfile.Decode(data))) == 0 }

// errForeign is returned for an object that has only the name of one in an Addon.
var errForeign = errors.New("the object is not from the manifest")

// isForeign reports whether another program has set the fields of an object, and kelp none. That alone
// is also true after kubectl edit has changed all fields, so the object must be newer than the Addon, or
// the Addon must be incomplete: it also lists objects that the API server has rejected.
func isForeign(o metav1.Object, of Addon) bool {
	hasOtherManager := false
	for _, entry := range o.GetManagedFields() {
		if entry.Manager == fieldManager {
			return false
		}
		// The API server invents this manager when kelp applies an object without fields again, such as a Namespace.
		if entry.Subresource == "" && entry.Manager != "before-first-apply" {
			hasOtherManager = true
		}
	}
	wasApplied := of.State == apis.AddonApplied && !o.GetCreationTimestamp().After(of.Applied)
	return hasOtherManager && !wasApplied
}

// containsOthers reports whether the API server deletes other objects with this one.
func containsOthers(r Ref) bool {
	return r.Kind == "Namespace" || r.Kind == "CustomResourceDefinition"
}
