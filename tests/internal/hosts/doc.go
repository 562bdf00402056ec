// Package hosts boots test hosts. A host is a systemd-nspawn container with systemd as PID 1, and
// an overlay over the root file system of the machine. It boots in about a second.
//
//	lab, err := hosts.Open(ctx, hosts.Options{})
//	host, err := lab.Boot(ctx, hosts.Spec{Name: "a"})
//	out, err := host.Run(ctx, "systemctl", "is-system-running")
//	lab.Disconnect(ctx, host); lab.Reconnect(ctx, host)
//	lab.Close(ctx)
//
// A Lab is a network namespace with a bridge and without a route to other networks. Hosts have
// addresses in 10.88.0.0/24 and fd88::/64; the bridge has the first one. All processes of a host
// exit with the process that booted it, also if that is killed. The next Open removes what a killed
// run left behind.
package hosts
