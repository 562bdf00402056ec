package manifests

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// ignored returns a problem for each edited copy of a packaged manifest and for each .skip file without an
// effect, as of the last read.
func (d *directory) ignored() error {
	var problems []error
	for _, f := range d.found.files {
		if isPackaged(f.Path) && !f.Skipped && d.isEdited(f) {
			const reason = "kelp applies this packaged manifest from its binary, so your edit has no effect"
			const format = "store your change as a patch under the key %s of the ConfigMap %s/%s, and delete the file; if it is your own manifest, rename it"
			remedy := fmt.Sprintf(format, f.Path, addonNamespace, patchesName)
			problems = append(problems, health.Ignored(filepath.Join(d.paths.Manifests, f.Path), reason, remedy))
		}
	}
	for _, skip := range d.found.skips {
		manifest := strings.TrimSuffix(skip.Path, skipSuffix)
		if d.canSkip(manifest) || isRenamedManifest(skip) {
			continue
		}
		remedy := "give it the name of a manifest with the ending .skip, such as my-app.yaml.skip, or delete it"
		if strings.HasPrefix(manifest, "traefik") {
			remedy = "delete it; to run without the gateway, which replaces Traefik in kelp, add gateway to components.disable"
		}
		problems = append(problems, health.Ignored(filepath.Join(d.paths.Manifests, skip.Path), "there is no manifest "+manifest, remedy))
	}
	return errors.Join(problems...)
}

// canSkip reports whether the .skip file of a manifest has an effect.
func (d *directory) canSkip(manifest string) bool {
	exists := slices.ContainsFunc(d.found.files, func(f File) bool { return f.Path == manifest })
	keepsObjects := d.applied(manifest) // of a deleted file, until the end of the pass
	return exists || keepsObjects || isPackaged(manifest)
}

// isRenamedManifest reports whether a .skip file is itself a manifest, which a user has set aside.
func isRenamedManifest(skip File) bool {
	data, _ := skip.content() // a file that cannot be read is reported
	return bytes.Contains(textfile.Decode(data), []byte("apiVersion"))
}

// isEdited reports whether a file with the name of a packaged manifest has content that kelp has not written.
func (d *directory) isEdited(f File) bool {
	if f.Err != nil {
		return false
	}
	data, err := f.content()
	if err != nil {
		return false // it is being written, which starts another pass
	}
	if d.firstHashes[f.Path] == "" {
		d.firstHashes[f.Path] = f.Hash
	}
	switch originOf(f.Path, data) {
	case ownCopy:
		return false
	case olderCopy:
		return f.Hash != d.firstHashes[f.Path] // no older release has run since then
	}
	return true
}
