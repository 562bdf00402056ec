package machine

import (
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"strings"
)

// source is where a program is read from.
type source struct {
	file  string   // an absolute path, or
	url   *url.URL // a URL
	named bool     // refers to the program itself, not to a directory
}

// parseSource parses a file name or URL. Unless a URL refers to a program, it is a directory
// created by make dist, and the source is the compressed program for the architecture.
func parseSource(text, arch string) (source, error) {
	if !strings.Contains(text, "://") {
		file, err := filepath.Abs(text)
		if err != nil {
			return source{}, fmt.Errorf("get absolute path of %s: %w", text, err)
		}
		return source{file: file, named: true}, nil
	}
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return source{}, fmt.Errorf("parse URL: %w", err)
	case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return source{}, fmt.Errorf("unsupported URL %s: want a file, or a URL with http or https", text)
	}
	base := path.Base(u.Path)
	named := !strings.HasSuffix(u.Path, "/") && (base == "kelp" || strings.HasPrefix(base, "kelp-") || isSum(base))
	if !named {
		u = u.JoinPath("kelp-" + arch + ".zst")
	}
	return source{url: u, named: named}, nil
}

// name returns the name of the unpacked program, without directories. Checksums and signatures are
// those of this file.
func (s source) name() string {
	name := filepath.Base(s.file)
	if s.url != nil {
		name = path.Base(s.url.Path)
	}
	return strings.TrimSuffix(strings.TrimSuffix(name, ".zst"), ".gz")
}

// withSuffix returns the file next to the program with its name and a suffix.
func (s source) withSuffix(suffix string) source { return s.sibling(s.name() + suffix) }

// sibling returns another file in the same directory.
func (s source) sibling(name string) source {
	if s.url == nil {
		return source{file: filepath.Join(filepath.Dir(s.file), name)}
	}
	return source{url: s.url.JoinPath("..", name)}
}

// String returns the path or the URL without its password.
func (s source) String() string {
	if s.url != nil {
		return s.url.Redacted()
	}
	return s.file
}
