// Package lastexit records why the last two runs of kelp's service have ended, for the doctor.
//
// Each run starts with an empty file, so a run that was killed or stopped has no cause. kelp appends
// lines of JSON to the file, and Go's runtime appends the report of a crash.
package lastexit
