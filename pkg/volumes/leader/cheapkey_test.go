package leader

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"

	//lint:ignore SA1019 restic's files are authenticated with it.
	"golang.org/x/crypto/poly1305"
	"golang.org/x/crypto/scrypt"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// resticKey has 32 bytes for AES, and k and r for Poly1305-AES, as in restic's design document.
type resticKey []byte

func (k resticKey) seal(plain []byte) []byte {
	nonce, sealed := []byte(rand.Text()[:16]), make([]byte, len(plain))
	block, _ := aes.NewCipher(k[:32]) // the sizes are valid
	cipher.NewCTR(block, nonce).XORKeyStream(sealed, plain)
	var once [32]byte
	var mac [16]byte
	copy(once[:16], k[48:])
	block, _ = aes.NewCipher(k[32:48])
	block.Encrypt(once[16:], nonce)
	poly1305.Sum(&mac, sealed, &once)
	return slices.Concat(nonce, sealed, mac[:])
}

// useCheapKey replaces the key and the configuration that restic init sends with a pair for the same
// password. With its own key, each run of restic spends half a second on scrypt.
func useCheapKey(documents *state.Store, req *http.Request) {
	name, _, _ := strings.Cut(strings.TrimPrefix(req.URL.Path, repository.Path), "/")
	master, salt := resticKey(bytes.Repeat([]byte{4}, 64)), make([]byte, 64)
	var body []byte
	switch dir, file := path.Split(req.URL.Path); {
	case req.Method != http.MethodPost:
		return
	case file == "config":
		body = master.seal(fmt.Appendf(nil, `{"version":2,"id":"%x","chunker_polynomial":"3da3358b4dc173"}`, sha256.Sum256([]byte(name))))
	case path.Base(dir) == "keys":
		// After an error, restic cannot open the repository.
		r, _ := volumes.NewClient(documents).Repositories.Get(req.Context(), name)
		password, _ := documents.Open(r.Document(), repository.PasswordField, r.Password)
		user, _ := scrypt.Key(password, salt, 2, 1, 1, 64)
		plain, _ := json.Marshal(map[string]any{"encrypt": master[:32], "mac": map[string][]byte{"k": master[32:48], "r": master[48:]}})
		body, _ = json.Marshal(map[string]any{"kdf": "scrypt", "N": 2, "r": 1, "p": 1, "salt": salt, "data": resticKey(user).seal(plain)})
		req.URL.Path = fmt.Sprintf("%s%x", dir, sha256.Sum256(body))
	default:
		return
	}
	_, _ = io.Copy(io.Discard, req.Body) // restic repeats a failed request
	req.Body, req.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
}
