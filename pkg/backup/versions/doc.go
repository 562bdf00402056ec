// Package versions finds the workloads that a restore would start with older images on data that
// newer images have written. It compares the objects of a snapshot with later states of the cluster,
// and reads nothing itself.
package versions
