// Package freezer stops and continues the processes of pods, with both versions of cgroups. No other
// package writes to the kernel's freezer.
//
// A backup and the fence of a standby copy can hold the same pod. Each hold is an empty file UID@HOLDER,
// which is created before the pod freezes, and outlasts a crash of kelp. A pod thaws when its last holder
// releases it. Processes lock the directory of these files while they change a hold.
package freezer
