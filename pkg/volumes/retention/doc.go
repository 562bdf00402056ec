// Package retention collects the facts from which package copies decides the fate of each copy, and answers with it.
//
//	JudgeCopies ─► Fates ─┬─► the lists, and the prune of the leader
//	                      └─► ExpiryEndpoint ─► the sweeper of a node
//
// It also holds back a claim that waits for its former data, and records which data a person has let go.
package retention
