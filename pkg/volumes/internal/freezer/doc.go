// Package freezer stops and continues the processes of pods, with both versions of cgroups.
package freezer
