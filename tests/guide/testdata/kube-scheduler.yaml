apiVersion: kubescheduler.config.k8s.io/v1beta3
kind: KubeSchedulerConfiguration
# The version, one plugin and the constraints are written as old releases of Kubernetes took them.
profiles:
- schedulerName: default-scheduler
  plugins:
    score:
      enabled:
      - {name: ImageLocality, weight: 1}
      - {name: InterPodAffinity, weight: 5}
      - {name: NodeAffinity, weight: 5}
      - {name: NodeResourcesBalancedAllocation, weight: 10}
      - {name: NodeResourcesFit, weight: 10}
      - {name: TaintToleration, weight: 1}
    filter:
      disabled:
      - name: NodeResourcesLeastAllocated
      enabled: [{name: InterPodAffinity}, {name: NodeAffinity}, {name: NodePorts}, {name: NodeResourcesFit},
        {name: NodeUnschedulable}, {name: PodTopologySpread}, {name: TaintToleration}, {name: VolumeBinding}]
  pluginConfig:
  - name: PodTopologySpread
    args:
      defaultConstraints:
      - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}
      - {topologyKey: kubernetes.io/hostname, maxSkew: 3, whenUnsatisfiable: ScheduleAnyway}
  - name: NodeResourcesFit
    args:
      scoringStrategy: {type: LeastAllocated, resources: [{name: cpu, weight: 1}, {name: memory, weight: 1}]}
- schedulerName: gpu-scheduler
  plugins:
    score: {enabled: [{name: NodeResourcesFit, weight: 100}]}
    filter: {enabled: [{name: NodeAffinity}, {name: NodeResourcesFit}]}
  pluginConfig:
  - name: NodeResourcesFit
    args:
      scoringStrategy:
        type: LeastAllocated
        resources: [{name: nvidia.com/gpu, weight: 100}, {name: cpu, weight: 1}, {name: memory, weight: 1}]
