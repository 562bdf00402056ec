package volumes

import (
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// linkTarget returns the target of a symbolic link, or "" for other files and for a link that is gone.
func linkTarget(dir int, name string, st *unix.Stat_t) string {
	if st.Mode&unix.S_IFMT != unix.S_IFLNK {
		return ""
	}
	text := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(dir, name, text)
	if err != nil {
		return ""
	}
	return string(text[:n])
}

// checkRawLink returns an error if restic would change a link whose target is not UTF-8. Without such a
// link, its name is "".
func (t *task) checkRawLink(program restic.Program, link string) error {
	if link == "" || program.KeepsRawLinks() {
		return nil
	}
	return fmt.Errorf("restic %s on %s cannot copy link %s, because its target is not UTF-8: upgrade restic to 0.16 or later", program.Version, t.name, link)
}

// findChangedLink returns the quoted name of a restored link whose target has the character with which
// an old restic replaces invalid bytes, or "".
func findChangedLink(ctx context.Context, path string) (link string, err error) {
	err = walk(ctx, path, func(dir int, name string, st *unix.Stat_t) error {
		if strings.Contains(linkTarget(dir, name, st), string(utf8.RuneError)) {
			link = quotePath(name)
		}
		return nil
	})
	return link, err
}
