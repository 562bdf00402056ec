// Package s3keys reads the keys of an object store from the files in which people have them: those of
// the AWS CLI, s3cmd and rclone, lists of variables, and the downloads of consoles in CSV and JSON.
// No error contains any content of a file.
package s3keys
