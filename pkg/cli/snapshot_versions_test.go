package cli

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/backup/versions"
)

func TestOnlyAnAnswerChoosesTheData(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		typed, backFlag string
		back, stops     bool
	}{
		{"b\n", "--back", true, false}, {"k\n", "--back", false, false}, {"\n", "--back", false, true},
		{"y\n", "--back", false, true}, {"b\n", "", false, true},
	} {
		input, keyboard, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		_, err = keyboard.WriteString(c.typed)
		if err := errors.Join(err, keyboard.Close()); err != nil {
			t.Fatal(err)
		}
		back, err := askAboutData(t.Context(), input, new(strings.Builder), &versions.Error{BackFlag: c.backFlag})
		if back != c.back || errors.Is(err, errDeclined) != c.stops {
			t.Errorf("%+v: got %t, %v", c, back, err)
		}
		input.Close()
	}
}
