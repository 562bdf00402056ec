package remote

import (
	"context"
	"encoding/json"
	"os"

	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/rest"
)

// userVariable tells a command for whom a server runs it.
const userVariable = "REMOTE_KELP_USER"

// userEnvironment returns the variable with the user of a request.
func userEnvironment(ctx context.Context) string {
	as := rest.ImpersonationConfig{UserName: user.Anonymous}
	if info, known := request.UserFrom(ctx); known {
		as = rest.ImpersonationConfig{UserName: info.GetName(), UID: info.GetUID(), Groups: info.GetGroups(), Extra: info.GetExtra()}
	}
	text, _ := json.Marshal(as) // it has only strings
	return userVariable + "=" + string(text)
}

// User returns the user for whom a server runs this command, or the zero value if root runs it. The
// permission to run a command includes none to read the text of applications.
func User() rest.ImpersonationConfig {
	text, set := os.LookupEnv(userVariable)
	if !set {
		return rest.ImpersonationConfig{}
	}
	var as rest.ImpersonationConfig
	err := json.Unmarshal([]byte(text), &as)
	if err != nil || as.UserName == "" {
		return rest.ImpersonationConfig{UserName: user.Anonymous}
	}
	return as
}
