// Package finding has the result of a check: what was observed, its cause, and what to do. Findings
// name the facts that they show and that would explain them, so Nest can put effects under their
// causes without reading any text.
package issue
