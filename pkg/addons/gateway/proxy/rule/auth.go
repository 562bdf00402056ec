package rule

import (
	"crypto/md5"  //nolint:gosec // a format of htpasswd
	"crypto/sha1" //nolint:gosec // a format of htpasswd
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/crypto/bcrypt"

	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
)

// users are the users of a rule with the hashes of their passwords.
type users struct {
	challenge string
	hashes    map[string]string
	// accepted contains hashes of credentials that were checked, because bcrypt is slow on purpose.
	// Only correct credentials are stored, so there are not more than users.
	accepted sync.Map
}

func newUsers(auth *routing.BasicAuth) (*users, error) {
	realm := auth.Realm
	if realm == "" {
		realm = "Authentication required"
	}
	u := &users{challenge: "Basic realm=" + strconv.Quote(realm) + `, charset="UTF-8"`, hashes: map[string]string{}}
	for line := range strings.Lines(auth.Htpasswd) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		name, hash, ok := strings.Cut(line, ":")
		if !ok {
			return nil, errors.New("a line of the users for basic authentication has no colon") // it can be a password
		}
		if !supported(hash) {
			return nil, fmt.Errorf("the password hash of user %s is not supported: create it with htpasswd -B", name)
		}
		u.hashes[name] = hash
	}
	if len(u.hashes) == 0 {
		return nil, errors.New("basic authentication has no users")
	}
	return u, nil
}

const (
	formatSHA1 = "{SHA}"
	formatMD5  = "$apr1$"

	// maxCost is the largest cost of a bcrypt hash. A check takes a second with it, and days with 31.
	maxCost = 14
	// maxPassword is the largest length of a password, because the time for MD5 grows with it.
	maxPassword = 1024
)

// checks limits how many passwords are checked at the same time, so that clients who guess passwords
// leave processors to others.
var checks = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))

func supported(hash string) bool {
	cost, err := bcrypt.Cost([]byte(hash))
	return err == nil && cost <= maxCost || strings.HasPrefix(hash, formatSHA1) || strings.HasPrefix(hash, formatMD5)
}

// check reports whether a request has the name and password of a user.
func (u *users) check(r *http.Request) bool {
	name, password, ok := r.BasicAuth()
	hash, known := u.hashes[name]
	if !ok || !known || len(password) > maxPassword {
		return false
	}
	key := sha256.Sum256([]byte(name + "\x00" + password))
	if _, ok := u.accepted.Load(key); ok {
		return true
	}
	select {
	case checks <- struct{}{}:
		defer func() { <-checks }()
	case <-r.Context().Done():
		return false
	}
	if !correct(hash, password) {
		return false
	}
	u.accepted.Store(key, nil)
	return true
}

func (u *users) deny(w http.ResponseWriter) {
	w.Header().Set("Www-Authenticate", u.challenge)
	Respond(w, http.StatusUnauthorized)
}

func correct(hash, password string) bool {
	var computed string
	switch {
	case strings.HasPrefix(hash, formatSHA1):
		sum := sha1.Sum([]byte(password)) //nolint:gosec // a format of htpasswd
		computed = formatSHA1 + base64.StdEncoding.EncodeToString(sum[:])
	case strings.HasPrefix(hash, formatMD5):
		salt, _, _ := strings.Cut(hash[len(formatMD5):], "$")
		computed = apacheMD5(password, salt)
	default:
		return bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil
	}
	return subtle.ConstantTimeCompare([]byte(hash), []byte(computed)) == 1
}

// apacheMD5 returns the hash that htpasswd -m creates.
func apacheMD5(password, salt string) string {
	inner := md5.Sum([]byte(password + salt + password)) //nolint:gosec // a format of htpasswd
	text := password + formatMD5 + salt
	for n := len(password); n > 0; n -= md5.Size {
		text += string(inner[:min(n, md5.Size)])
	}
	for n := len(password); n > 0; n >>= 1 {
		if n&1 != 0 {
			text += "\x00"
		} else {
			text += password[:1]
		}
	}
	sum := md5.Sum([]byte(text)) //nolint:gosec // a format of htpasswd
	for i := range 1000 {
		text = string(sum[:])
		if i%2 != 0 {
			text = password
		}
		if i%3 != 0 {
			text += salt
		}
		if i%7 != 0 {
			text += password
		}
		if i%2 != 0 {
			text += string(sum[:])
		} else {
			text += password
		}
		sum = md5.Sum([]byte(text)) //nolint:gosec // a format of htpasswd
	}
	const digits = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	encoded := make([]byte, 0, 22)
	add := func(value uint, count int) {
		for range count {
			encoded = append(encoded, digits[value&63])
			value >>= 6
		}
	}
	for i := range 5 {
		last := i + 12
		if i == 4 {
			last = 5
		}
		add(uint(sum[i])<<16|uint(sum[i+6])<<8|uint(sum[last]), 4)
	}
	add(uint(sum[11]), 2)
	return formatMD5 + salt + "$" + string(encoded)
}
