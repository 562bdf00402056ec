// Package fanout asks many machines at the same time, and returns an answer or an error for each.
// A machine that stays silent therefore never looks like one that has nothing to say.
package fanout
