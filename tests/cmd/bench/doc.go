// Command bench measures kelp on new test hosts, and writes the results into the documentation.
//
//	make bench                    all parts: prints their tables, and writes .build/bench.json
//	make bench ONLY=targets       only the comparison with an earlier release
//	make bench ONLY=outages,judge only these parts
//	make bench-scale              one server with many fake nodes
//	go run ./tests/cmd/bench -only history-file -quick
//
// docs/internals/benchmarks.md lists the parts and their methods.
package main
