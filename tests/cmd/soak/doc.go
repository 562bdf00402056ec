// Command soak keeps three servers busy with applications that come and go, and fails if their use of a
// resource keeps growing.
//
//	make test-soak DURATION=45m
//
// Each round has new names, and ends with the objects that it began with. So the samples between the
// rounds are comparable. They are written to .build/soak.json, and heap profiles to .build/soak.
package main
