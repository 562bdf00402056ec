// Package inputs describes what a start reads: settings, drop-ins, and the files that settings and
// arguments name. A Check finds the mistakes in one input. A Set is a copy of the inputs of one
// component, with which the component can start again while the user's files stay as they are.
//
// docs/reference/settings.md says what a mistake in each kind of input does. Package daemon/fallback
// decides when a Set is used.
package inputs
