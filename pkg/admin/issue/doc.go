// Package issue has the one type that checks return, and the verdicts that follow from a list of issues.
//
// Issues name the facts that they show and that would explain them, so Nest can put effects under their
// causes without reading any text.
package issue
