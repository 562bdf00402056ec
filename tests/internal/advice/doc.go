// Package advice finds the commands in the suggestions of kelp doctor, and lists which scenario runs
// each kind of them. A rule compares that list with the doctor's source, and each scenario compares it
// with what it has run.
package advice
