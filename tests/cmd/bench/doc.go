// Command bench compares kelp with an earlier release, and with the same upstream components as
// separate processes. It measures all in one run on new test hosts, so that the ratios are comparable
// on any machine.
//
//	make bench                    all systems: prints a table, and writes .build/bench.json
//	make bench ONLY=outages       only what visitors see when a server dies or reboots
//	make bench ONLY=reboot,idle   only these parts
//	go run ./tests/cmd/bench -only kelp-sqlite,separate -quick
//
// docs/internals/benchmarks.md lists the parts and their methods.
package main
