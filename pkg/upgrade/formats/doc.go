// Package formats numbers what kelp stores, and migrates data of earlier releases.
//
// The data directory has its number in a file, and the cluster state in a document. Formats 1 and 2
// have neither, and are recognized by their content.
//
// A migration has two halves. The first adds the new form next to the old one, so that the previous
// version can still start. The second deletes the old form and writes the number: in the data
// directory when this version is confirmed, and in the cluster state when it is confirmed on all
// servers. Until then each start repeats the first half, so every step must be safe to repeat after
// it was interrupted anywhere.
package formats
