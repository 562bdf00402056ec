// Package witness records what happens to a cluster that is left alone: the faults that a test causes,
// the alerts that arrive, and what a visitor and a writer see. It then compares these records.
package witness
