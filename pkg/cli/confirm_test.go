package cli

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
)

func TestOnlyYesContinues(t *testing.T) {
	t.Parallel()
	for typed, continues := range map[string]bool{"y\n": true, " YES\r\n": true, "\n": false, "n\n": false, "yesterday\n": false, "": false} {
		input, keyboard, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		_, err = keyboard.WriteString(typed)
		if err := errors.Join(err, keyboard.Close()); err != nil {
			t.Fatal(err)
		}
		var shown strings.Builder
		if err := ask(t.Context(), input, &shown, "This replaces shop/data."); (err == nil) != continues || !strings.Contains(shown.String(), "shop/data") {
			t.Errorf("after %q, the error is %v, and the question was %q", typed, err, shown.String())
		}
		input.Close()
	}
}

func TestSignalEndsQuestion(t *testing.T) {
	t.Parallel()
	input, keyboard, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer input.Close()
	defer keyboard.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := ask(ctx, input, new(strings.Builder), ""); !errors.Is(err, errDeclined) {
		t.Errorf("the error is %v", err)
	}
}
