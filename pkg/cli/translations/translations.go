package translations

import (
	"cmp"
	"os"
	"strings"

	"k8s.io/kubectl/pkg/util/i18n"
)

func init() {
	if isEnglish(cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_MESSAGES"), os.Getenv("LANG"))) {
		// An error means that they are loaded already, which only costs time.
		_ = i18n.SetLoadTranslationsFunc(func() error { return nil })
	}
}

// isEnglish reports whether a locale, such as de_DE.UTF-8, uses the texts of kubectl's source.
func isEnglish(locale string) bool {
	language, _, _ := strings.Cut(locale, ".")
	return language == "" || language == "C" || language == "POSIX" || strings.HasPrefix(language, "en_")
}
