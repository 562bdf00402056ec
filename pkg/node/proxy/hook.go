package proxy

import (
	"context"
	"errors"
	"reflect"
	"unsafe"

	"k8s.io/kubernetes/cmd/kube-proxy/app"
	"k8s.io/kubernetes/pkg/util/filesystem"
)

// Upstream (Kubernetes 1.37): Options.Run creates the server and runs it, and exports neither step. In
// between, it calls only the watcher of its configuration file, which kelp does not use. Remove it when
// upstream exports a constructor. TestHookGetsTheServer checks the private fields.

// hook is a watcher that calls a function instead of watching files.
type hook struct {
	filesystem.FSWatcher // nil: Options.Run calls only Run
	call                 func()
}

// Run calls the function.
func (h hook) Run(context.Context) { h.call() }

// beforeRun makes Options.Run call f with the server, before that runs.
func beforeRun(o *app.Options, f func(*app.ProxyServer)) error {
	watcher, server := private(o, "watcher"), private(o, "proxyServer")
	if !watcher.IsValid() || !server.IsValid() || watcher.Type() != reflect.TypeFor[filesystem.FSWatcher]() ||
		!reflect.TypeFor[*app.ProxyServer]().AssignableTo(server.Type()) {
		return errors.New("extend kube-proxy: its options have changed")
	}
	watcher.Set(reflect.ValueOf(hook{call: func() { f(server.Interface().(*app.ProxyServer)) }}))
	return nil
}

// private returns a private field that can be read and set, or the zero value.
func private(o *app.Options, name string) reflect.Value {
	f := reflect.ValueOf(o).Elem().FieldByName(name)
	if !f.IsValid() {
		return f
	}
	return reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem()
}
