// Package inputdir knows which files kelp reads in the directories of a user, and names the others.
package inputdir
