// Package judge runs all checks, and derives the verdicts from their issues. The status, the doctor, the lists,
// alerts, metrics, the history and the gate of updates only filter its Result, so they cannot disagree.
package judge
