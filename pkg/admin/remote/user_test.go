package remote

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
)

func TestCommandKnowsItsUser(t *testing.T) {
	if got := User(); got.UserName != "" {
		t.Errorf("root runs as %+v", got)
	}
	alice := request.WithUser(t.Context(), &user.DefaultInfo{Name: "alice", Groups: []string{"shop"}})
	for variable, want := range map[string]string{
		userEnvironment(alice):       "alice [shop]",
		userEnvironment(t.Context()): "system:anonymous []",
		userVariable + "=damaged":    "system:anonymous []",
	} {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
		if got := fmt.Sprint(User().UserName, " ", User().Groups); got != want {
			t.Errorf("%s: got %s, want %s", variable, got, want)
		}
	}
}
