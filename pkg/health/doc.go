// Package health has the one type for the problems of kelp, which status, the doctor and metrics show.
//
// A component returns a Problem in the error of Run or Ready, also wrapped or joined. It calls Report
// for a problem that leaves it ready. docs/reference/problems.md lists the codes.
package health
