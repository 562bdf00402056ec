#!/bin/sh
# Tags an auto-scaling group on AWS, so that the autoscaler in cluster-autoscaler.yaml finds it.
#
#	tag-group.sh GROUP CLUSTER
set -eu
[ $# = 2 ] || { echo "usage: $0 GROUP CLUSTER" >&2 && exit 2; }

# Commas separate the fields of a tag, and spaces separate tags.
group="ResourceType=auto-scaling-group,ResourceId=$1,PropagateAtLaunch=false"
aws autoscaling create-or-update-tags --tags \
	"$group,Key=k8s.io/cluster-autoscaler/enabled,Value=true" \
	"$group,Key=k8s.io/cluster-autoscaler/$2,Value=owned"
