package catalog

import (
	"bytes"
	"errors"
	"testing"
)

func TestWhatOpensACatalog(t *testing.T) {
	t.Parallel()
	key := func(b byte) [][]byte { return [][]byte{bytes.Repeat([]byte{b}, 32)} }
	ring := &keyring{opened: map[[2]string][]byte{}}
	writer := secrets{key(1), "token", []string{"former", "current"}}
	file, err := ring.seal(writer, []byte("password"))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		reader  secrets
		given   string
		foreign bool
		want    error
	}{
		"token rotated":             {secrets{key(1), "old", []string{"current"}}, "", false, nil},
		"CAs rotated":               {secrets{key(2), "token", []string{"former"}}, "", false, nil},
		"both rotated":              {secrets{key(2), "old", []string{"former"}}, "", false, ErrLocked},
		"both rotated, token given": {secrets{key(2), "old", []string{"former"}}, "token", false, nil},
		"neighbor with same secret": {secrets{key(2), "token", []string{"other"}}, "", true, errOtherCluster},
		"new cluster, token given":  {secrets{key(2), "old", []string{"other"}}, "token", true, nil},
	} {
		plain, foreign, err := ring.open(c.reader, c.given, file)
		if !errors.Is(err, c.want) || foreign != c.foreign || (string(plain) == "password") != (c.want == nil) {
			t.Errorf("%s: got %q, %t, %v", name, plain, foreign, err)
		}
	}
	for _, damaged := range [][]byte{nil, file[:len(file)/2], bytes.Replace(file, []byte(`"content":"`), []byte(`"content":"AAAA`), 1)} {
		if _, _, err := ring.open(writer, "", damaged); !errors.Is(err, errInvalid) {
			t.Errorf("%q: %v", damaged, err)
		}
	}
}
