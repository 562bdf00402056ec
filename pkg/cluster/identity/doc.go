// Package identity remembers, outside the data directory, which cluster a machine belongs to and
// where its data is. So a start can distinguish missing data from a first start.
//
// Remember writes the Record when kelp is ready, and a marker with a random ID into the data
// directory. The ID changes whenever the data has moved, so a copy that stayed behind has another
// one. Check compares both before a start writes anything.
package identity
