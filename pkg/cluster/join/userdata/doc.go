// Package userdata writes user data for cloud-init that installs kelp on a new machine and joins it
// to a cluster.
package userdata
