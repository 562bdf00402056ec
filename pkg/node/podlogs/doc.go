// Package podlogs keeps the logs of containers beyond their pods, and reads them in the order of time.
//
// Each log file gets a hard link when its container starts, so keeping it costs no work for a line, and no
// space until the kubelet deletes its own name of the file:
//
//	NAMESPACE/KIND/WORKLOAD/POD/CREATED_UID_JOB_CONTAINER_INODE.log
//
// CREATED is when the pod was created, in seconds since 1970. JOB is empty unless the workload is a CronJob.
package podlogs
