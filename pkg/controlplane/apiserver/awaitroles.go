package apiserver

import (
	"context"
	"crypto/subtle"
	"net/http"
	"slices"
	"time"

	"k8s.io/client-go/informers"
	"k8s.io/client-go/tools/cache"
)

// authorizerTimeout limits the wait, so that an administrator can examine a start that hangs.
const authorizerTimeout = 5 * time.Second

// awaitRoles delays requests until the authorizer has read all roles and bindings. Before that, it
// responds with 403, which clients do not retry. It reads them with the loopback token.
func awaitRoles(next http.Handler, factory informers.SharedInformerFactory, loopbackToken string) http.Handler {
	rbac, loopback := factory.Rbac().V1(), []byte("Bearer "+loopbackToken)
	lists := []cache.DoneChecker{
		rbac.Roles().Informer().HasSyncedChecker(),
		rbac.RoleBindings().Informer().HasSyncedChecker(),
		rbac.ClusterRoles().Informer().HasSyncedChecker(),
		rbac.ClusterRoleBindings().Informer().HasSyncedChecker(),
	}
	unread := func(list cache.DoneChecker) bool { return !cache.IsDone(list) }
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if slices.ContainsFunc(lists, unread) && subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), loopback) == 0 {
			ctx, cancel := context.WithTimeout(r.Context(), authorizerTimeout)
			cache.WaitFor(ctx, "", lists...)
			cancel()
		}
		next.ServeHTTP(w, r)
	})
}
