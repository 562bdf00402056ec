// Package changes notices changes of the host that kelp or a library reads only once, and that therefore
// need a restart of kelp. docs/reference/install.md also lists the changes that kelp follows.
package changes
