// Package manifests applies the files in the manifests directory to the cluster:
//
//	read files ─► parse ─► apply in phases ─► prune ─► update Addons
//
// It uses server-side apply, in dependency order over all files: namespaces and
// CustomResourceDefinitions first, webhooks and APIServices last. The Addon object of a file lists
// the objects that were created from it. Objects that are no longer in the file are pruned. An
// invalid document is reported with file, document and line. It does not block other files, and
// nothing of its own file is pruned.
//
// Each server applies the files in its own directory. A missing file counts as deleted only if the
// record of the directory lists it, so that a new machine, a new disk or a restored cluster does
// not delete objects. Objects that another Addon lists are never deleted. Just before a deletion,
// the directory and the object are read again. A directory that has lost all files at once, also
// the copies of packaged manifests, counts as new.
//
// No pass deletes a bound claim, or an object that would take one with it. Such objects move to a
// second, orphaned Addon of their file, until a file contains them again or a person deletes them.
//
// A document that is too large for the daemon is parsed item by item, or else in a child process.
//
// Packaged manifests belong to the cluster. The leader applies them from the binary; the copies in
// its directory are for information, and a checksum in each copy reveals an edit. A file NAME.skip
// disables the file NAME. Each minute, the leader creates deleted packaged objects again, and reports
// edits that its next start would undo.
package manifests
