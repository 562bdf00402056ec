package translations

import "testing"

func TestOtherLanguagesAreTranslated(t *testing.T) {
	t.Parallel()
	for locale, want := range map[string]bool{"": true, "C.UTF-8": true, "en_GB.UTF-8": true, "de_DE.UTF-8": false, "zh_CN.UTF-8": false} {
		if got := isEnglish(locale); got != want {
			t.Errorf("isEnglish(%q) = %t, want %t", locale, got, want)
		}
	}
}
