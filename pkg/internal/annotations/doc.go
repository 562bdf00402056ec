// Package annotations finds annotations and labels in kelp's domains that have no effect: misspelled
// ones, and those on the wrong kind of object. The controller that reads one reports an invalid value.
package annotations
