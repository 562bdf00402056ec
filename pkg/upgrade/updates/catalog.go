package updates

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/upgrade/machine"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

const (
	fetchTimeout = 2 * time.Minute
	// maxInspected is of how many of the newest releases the signatures are read. Which ones must not depend
	// on the cluster. For the others, the signed checksums in the list suffice.
	maxInspected = 20
)

// Source says where the list is, and who may sign it.
type Source struct {
	URL     string `json:"url,omitempty"`
	KeyFile string `json:"keyFile,omitempty"` // empty for the keys of this build
}

// Catalog is what is known of a publisher's releases.
type Catalog struct {
	Source
	// List is the last valid one.
	List releases.List `json:"list,omitzero"`
	// Drafts are its versions whose files are not published, and Forged those with a wrong signature.
	Drafts []string `json:"drafts,omitempty"`
	Forged []string `json:"forged,omitempty"`
	// Unread are those whose signatures could not be downloaded.
	Unread []string `json:"unread,omitempty"`
	// Tried is the last attempt to read the list, and Problem why that has failed.
	Tried   time.Time `json:"tried,omitzero"`
	Problem string    `json:"problem,omitempty"`
	NoKey   bool      `json:"noKey,omitempty"`
	// APIs is read only while a release has a later minor release of Kubernetes.
	APIs APIUse `json:"apis,omitzero"`
}

// fault returns why the list does not count now, or "".
func (c Catalog) fault(now time.Time) string {
	switch {
	case c.URL == "":
		return "no list of releases is known: set updates.url"
	case c.Problem != "":
		return c.Problem
	case !now.Before(c.List.Expires):
		return "the list of releases has expired on " + c.List.Expires.Format(time.DateOnly)
	}
	return ""
}

// refresh returns the catalog after another attempt to read the list.
func (c Catalog) refresh(ctx context.Context, from Source, now time.Time) Catalog {
	if from.URL != c.URL {
		c = Catalog{}
	}
	c.Source = from
	c.Tried = now.UTC()
	c.Problem = ""
	if from.URL == "" {
		return c
	}
	keys, err := machine.TrustedKeys(from.KeyFile)
	if c.NoKey = err != nil; c.NoKey {
		c.Problem = fmt.Sprintf("no key is trusted for the list of releases (updates.publicKeyFile): %v", err)
		return c
	}
	next, err := c.fetch(ctx, keys)
	if err != nil {
		c.Problem = printable.Shorten(printable.Line("cannot use the list of releases: "+err.Error()), 400)
		return c
	}
	return next
}

func (c Catalog) fetch(ctx context.Context, keys releases.Keys) (Catalog, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	text, err := machine.Download(ctx, c.URL)
	if err != nil {
		return c, err
	}
	list, err := keys.Open(text)
	if err != nil {
		return c, fmt.Errorf("%s: %w", c.URL, err)
	}
	if list.Serial < c.List.Serial {
		return c, fmt.Errorf("%s has the serial number %d, and had %d before", c.URL, list.Serial, c.List.Serial)
	}
	next := Catalog{Source: c.Source, Tried: c.Tried, List: list}
	for _, r := range slices.Backward(list.Releases[max(len(list.Releases)-maxInspected, 0):]) {
		old := c.List.Find(r.Version)
		wasVerified := old != nil && c.offers(*old) && maps.Equal(old.Checksums, r.Checksums)
		if r.Withdrawn || wasVerified {
			continue
		}
		switch signed, err := isSigned(ctx, r, keys); {
		case errors.Is(err, fs.ErrNotExist):
			next.Drafts = append(next.Drafts, r.Version)
		case err != nil: // the list still counts, with its withdrawals
			next.Unread = append(next.Unread, r.Version)
		case !signed:
			next.Forged = append(next.Forged, r.Version)
		}
	}
	return next, nil
}

// isSigned checks the .sig files of a release against the checksums in the list, which needs no binary.
func isSigned(ctx context.Context, r releases.Release, keys releases.Keys) (bool, error) {
	for arch, sum := range r.Checksums {
		signature, err := machine.Download(ctx, directoryOf(r)+"kelp-"+arch+".sig")
		if err != nil {
			return false, err
		}
		if digest, err := hex.DecodeString(sum); err != nil || !keys.HaveSigned(digest, signature) {
			return false, err
		}
	}
	return true, nil
}

func directoryOf(r releases.Release) string { return strings.TrimSuffix(r.URL, "/") + "/" }

// offers reports whether anybody should install a release.
func (c Catalog) offers(r releases.Release) bool {
	return !r.Withdrawn && !slices.Contains(slices.Concat(c.Drafts, c.Forged, c.Unread), r.Version)
}

// The list is read at these intervals: usually, after a failure, and in a window for upgrades.
const fetchInterval, retryInterval, windowInterval = 6 * time.Hour, 30 * time.Minute, 5 * time.Minute

// isDue reports whether to read the list again.
func (c Catalog) isDue(from Source, settings config.Updates, now time.Time) bool {
	var opened time.Time
	if settings.Install {
		opened = windowAt(settings, now).opened
	}
	interval := fetchInterval
	switch {
	case c.NoKey, !opened.IsZero():
		interval = windowInterval
	case c.fault(now) != "":
		interval = retryInterval
	}
	return c.Source != from || c.Tried.Before(opened) || now.Sub(c.Tried).Abs() >= interval
}
