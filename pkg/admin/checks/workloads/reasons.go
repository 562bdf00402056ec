package workloads

import (
	"strings"
)

// treatment is what kelp makes of a warning event.
type treatment int

const (
	// shown events become a warning if they recur. That includes all reasons that the table lacks.
	shown treatment = iota
	// byState events add nothing to the state of their object, which is judged instead. An event outlasts
	// its problem by an hour, and the state does not.
	byState
	// blocksStart events are the cause of a pod that stays Pending on its node.
	blocksStart
	// endsPod events say that a pod was evicted or rejected. They count for its workload.
	endsPod
	// harmless events occur in healthy work, or change nothing for an application.
	harmless
)

// eventRule says what kelp makes of the events with some reasons.
type eventRule struct {
	treatment treatment
	reasons   string // separated by spaces
	advice    string
}

// eventRules has the warning events of Kubernetes 1.37. docs/reference/problems.md sums it up.
var eventRules = []eventRule{
	// The kubelet and the scheduler report these about pods.
	{byState, "BackOff Failed ErrImageNeverPull InspectFailed FailedPostStartHook FailedKillPod FailedScheduling NodeNotReady", ""},
	{blocksStart, "FailedMount FailedAttachVolume FailedMapVolume FailedMountOnFilesystemMismatch FailedPrepareDynamicResources", ""},
	{blocksStart, "FailedCreatePodSandBox FailedPodSandBoxStatus FailedCreatePodContainer NetworkNotReady FailedSync FailedValidation", ""},
	{endsPod, "Evicted", "raise the limit or the request that the cause names, or let the application use less; files belong in a claim"},
	{endsPod, "Preempting Preempted", "pods with a higher priority need the room: request less, or add a node"},
	{endsPod, "OutOfcpu OutOfmemory OutOfephemeral-storage OutOfpods NodeAffinity NodePorts TaintToleration", "if the template has a nodeName, use a nodeSelector instead"},
	{endsPod, "SysctlForbidden", "remove the sysctl, or add it to allowedUnsafeSysctls of the kubelet"},
	{endsPod, "AppArmor PodOSNotSupported PodOSSelectorNodeLabelDoesNotMatch TopologyAffinityError SMTAlignmentError UnexpectedAdmissionError", ""},
	{shown, "Unhealthy", "if the application is only slow, raise timeoutSeconds of the probe, or its limit of CPU"},
	{shown, "FailedToRetrieveImagePullSecret", "create the Secret, or remove it from imagePullSecrets"},
	{shown, "MissingClusterDNS HostIPsIPFamilyMismatch InvalidImageID ResizeError ResizeInfeasible ResizeDeferred FailedNodeDeclaredFeaturesCheck", ""},
	{shown, "CertificateExpired CertificateOverdueForRefresh Denied MultipleSELinuxLabels", ""},
	{harmless, "ProbeWarning FailedPreStopHook ExceededGracePeriod LifecycleHTTPFallback DNSConfigForming NodeShutdown", ""},
	{harmless, "AlreadyMountedVolume VolumePermissionChangeInProgress", ""},

	// The kubelet reports these about its node.
	{byState, "EvictionThresholdMet FreeDiskSpaceFailed ImageGCFailed KubeletSetupFailed", ""},
	{shown, "SystemOOM ContainerGCFailed FailedNodeAllocatableEnforcement", ""},
	{harmless, "Rebooted InvalidDiskCapacity CgroupV1 PossibleMemoryBackedVolumesOnDisk CheckLimitsForResolvConf", ""},

	// These are about Deployments, ReplicaSets, StatefulSets and DaemonSets.
	{byState, "FailedCreate FailedDaemonPod RecreatingFailedPod", ""},
	{shown, "FailedDelete FailedUpdate ReplicaSetCreateError SelectingAll ConflictingController UnknownStrategy", ""},

	// These are about Jobs and CronJobs. A run that a user starts by hand causes UnexpectedJob.
	{byState, "BackoffLimitExceeded DeadlineExceeded PodFailurePolicy FailedIndexes MaxFailedIndexesExceeded", ""},
	{byState, "MissSchedule TooManyMissedTimes InvalidSchedule", ""},
	{shown, "UnknownTimeZone UnparseableSchedule UnParseableCronJobSchedule FailedGet UnknownCompletionMode FailedWorkloadCompilation FailedWorkloadCreate", ""},
	{harmless, "UnexpectedJob UnsupportedSchedule TooManySucceededPods", ""},

	// These are about autoscalers.
	{byState, "FailedGetScale FailedRescale FailedComputeMetricsReplicas SelectorRequired InvalidSelector AmbiguousSelector InvalidMetricSourceType", ""},
	{byState, "FailedGetResourceMetric FailedGetContainerResourceMetric FailedGetPodsMetric FailedGetObjectMetric FailedGetExternalMetric", ""},
	{shown, "FailedUpdateStatus", ""},

	// These are about claims and their volumes.
	{byState, "ProvisioningFailed FailedBinding VolumeMismatch ClaimLost ClaimMisbound", ""},
	{shown, "ExternalExpanding VolumeResizeFailed FileSystemResizeFailed ProvisioningCleanupFailed VolumeFailedDelete VolumeFailedRecycle VolumeUnknownReclaimPolicy", ""},

	// These are about Services. Rollouts cause conflicts between updates of endpoints, which are retried.
	{byState, "PortTaken", ""},
	{shown, "FailedToCreateEndpoint FailedToListPods FailedToListEndpointSlices InvalidIPAddress TooManyAddressesToMirror UnknownError", ""},
	{shown, "ClusterIPAlreadyAllocated ClusterIPNotValid ClusterIPOutOfRange ServiceCIDRFull PortAlreadyAllocated PortOutOfRange PortRangeFull", ""},
	{harmless, "FailedToUpdateEndpoint FailedToUpdateEndpointSlices ClusterIPNotAllocated PortNotAllocated IPAddressNotAllocated IPAddressWrongReference", ""},
}

// ruleOf has the rules by reason.
var ruleOf = func() map[string]eventRule {
	rules := map[string]eventRule{}
	for _, rule := range eventRules {
		for reason := range strings.FieldsSeq(rule.reasons) {
			rules[reason] = rule
		}
	}
	return rules
}()

// before returns the advice of the rule, if it has one, and then a command.
func (r eventRule) before(command string) []string {
	if r.advice == "" {
		return []string{command}
	}
	return []string{r.advice, command}
}
