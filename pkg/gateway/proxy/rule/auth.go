package rule

import (
	"cmp"
	"crypto/md5"  //nolint:gosec // a format of htpasswd
	"crypto/sha1" //nolint:gosec // a format of htpasswd
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/crypto/bcrypt"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// users are the users of a rule with the hashes of their passwords.
type users struct {
	*routing.BasicAuth
	challenge string
	hashes    map[string]string
	// accepted contains hashes of credentials that were checked, because bcrypt is slow on purpose.
	// Only correct credentials are stored, so there are not more than users.
	accepted sync.Map
}

func newUsers(auth *routing.BasicAuth) (*users, error) {
	realm := cmp.Or(auth.Realm, "Authentication required")
	hashes, err := routing.ParseUsers(auth.Htpasswd)
	return &users{BasicAuth: auth, challenge: "Basic realm=" + strconv.Quote(realm) + `, charset="UTF-8"`, hashes: hashes}, err
}

// maxPassword is the largest length of a password, because the time for MD5 grows with it.
const maxPassword = 1024

// checks limits how many passwords are checked at the same time, so that clients who guess passwords
// leave processors to others.
var checks = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))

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

// step rejects requests without the name and password of a user.
func (u *users) step(x *exchange) bool {
	if !u.check(x.r) {
		x.w.Header().Set("Www-Authenticate", u.challenge)
		return x.reject(http.StatusUnauthorized, routing.LoginDenied)
	}
	if u.UserHeader != "" {
		name, _, _ := x.r.BasicAuth()
		removeHeader(x.r.Header, u.UserHeader)
		x.r.Header.Set(u.UserHeader, name)
	}
	if u.RemoveHeader {
		delete(x.r.Header, "Authorization")
	}
	return true
}

func correct(hash, password string) bool {
	var computed string
	switch {
	case strings.HasPrefix(hash, routing.FormatSHA1):
		sum := sha1.Sum([]byte(password)) //nolint:gosec // a format of htpasswd
		computed = routing.FormatSHA1 + base64.StdEncoding.EncodeToString(sum[:])
	case strings.HasPrefix(hash, routing.FormatMD5):
		salt, _, _ := strings.Cut(hash[len(routing.FormatMD5):], "$")
		computed = apacheMD5(password, salt)
	case strings.HasPrefix(hash, routing.FormatSalted):
		salt, _, _ := strings.Cut(hash[len(routing.FormatSalted):], "$")
		computed = routing.SaltedHash(password, salt)
	default:
		return bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil
	}
	return subtle.ConstantTimeCompare([]byte(hash), []byte(computed)) == 1
}

// apacheMD5 returns the hash that htpasswd -m creates.
func apacheMD5(password, salt string) string {
	inner := md5.Sum([]byte(password + salt + password)) //nolint:gosec // a format of htpasswd
	text := password + routing.FormatMD5 + salt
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
	return routing.FormatMD5 + salt + "$" + string(encoded)
}
