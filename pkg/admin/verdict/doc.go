// Package verdict has the judgements that status, the doctor, the lists, alerts and metrics show.
// These only filter and print verdicts, so they cannot disagree.
//
// Package evidence observes. The other packages below this one are pure functions of the evidence,
// each about one subject, and package judge combines them.
package verdict
