// Command bench compares kelp with the same upstream components as separate processes. It measures
// both in one run on new test hosts, so that the ratios are comparable on any machine.
//
//	make bench                    all systems: prints a table, and writes .build/bench.json
//	make bench ONLY=outages       only what visitors see when a server dies or reboots
//	make bench ONLY=reboot,idle   only these parts, see docs/internals/benchmarks.md
//	go run ./tests/cmd/bench -only kelp-sqlite,separate -quick
//
// The separate processes are built from the same go.mod and run as systemd units, in the order of
// the Kubernetes documentation and with default settings. They use the runc, shim, CNI plugins and
// pause image of kelp. They have no packaged components, so the results for kelp are listed with
// and without the pods of these.
//
// It measures, in this order: the first start, memory, CPU and datastore writes when idle for a
// minute, API writes at 20 per second, the start of 40 pods, and a restart with these pods. For a
// kelp cluster of three servers and an agent, it measures how long each machine takes to join, how
// long writes pause when the leader is killed, and the resources of the idle agent.
package main
