package main

import (
	"log"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"

	"github.com/coredns/caddy"
)

// reloadOnSignal replaces upstream's handler of SIGUSR1, which a node sends when it has other DNS
// servers.
//
// Upstream (CoreDNS 1.15): that handler removes all event hooks, and the plugin reload registers its
// hook only once, so it ends. Remove when it registers again. TestChangesApplyAfterSignal shows that.
func reloadOnSignal() {
	var running atomic.Pointer[caddy.Instance]
	signals := make(chan os.Signal, 1)
	caddy.RegisterEventHook("kelp-signal", func(event caddy.EventName, info any) error {
		if event == caddy.InstanceStartupEvent {
			running.Store(info.(*caddy.Instance))
			signal.Reset(syscall.SIGUSR1)
			signal.Notify(signals, syscall.SIGUSR1)
		}
		return nil
	})
	go func() {
		for range signals {
			corefile, err := caddy.LoadCaddyfile(serverType)
			if err == nil {
				_, err = running.Load().Restart(corefile)
			}
			if err != nil {
				log.Printf("[ERROR] SIGUSR1: %v", err)
			}
		}
	}()
}
