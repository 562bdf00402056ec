// Package standby has the records and the decisions for standby copies of volumes.
//
// A pair is one subvolume on its node, the primary, and its copy on a server, the standby. The pair ends
// when either is replaced. Its copy then becomes the entry of the trash with the pair's ID, so a promotion
// is an undelete.
//
// Package primary sends the copies, package replica receives them, and package leader acts on the
// decisions. lease.pml is the model of the lease.
package standby
