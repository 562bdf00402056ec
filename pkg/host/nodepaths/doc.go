// Package nodepaths records the directories besides the data directory in which a machine has volumes. A StorageClass
// names such a directory with its parameter nodePath. The record is in the data directory, so it is there while the
// disk is missing.
package nodepaths
