package english

import (
	"cmp"
	"os"
	"strings"

	"k8s.io/kubectl/pkg/util/i18n"
)

func init() {
	// kubectl translates only for a locale with an encoding.
	locale, _, hasEncoding := strings.Cut(cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_MESSAGES"), os.Getenv("LANG")), ".")
	if !hasEncoding || locale == "C" || strings.HasPrefix(locale, "en_") {
		_ = i18n.SetLoadTranslationsFunc(func() error { return nil }) // too late only costs time
	}
}
