# An Upgrade upgrades kelp on all nodes, one after another. "kelp upgrade --cluster" creates it. With
# an action, it restarts or reboots them instead. To cancel it after the current node, delete the object.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: upgrades.kelp.io
spec:
  group: kelp.io
  names:
    kind: Upgrade
    listKind: UpgradeList
    plural: upgrades
    singular: upgrade
  scope: Cluster
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Version, type: string, jsonPath: .spec.version}
        - {name: Phase, type: string, jsonPath: .status.phase}
        - {name: Message, type: string, jsonPath: .status.message}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Action, type: string, jsonPath: .spec.action, priority: 1}
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              oneOf: [{required: [version, url]}, {required: [action]}]
              properties:
                version: {type: string, minLength: 1, description: "version of kelp, as printed by kelp --version"}
                url: {type: string, pattern: "^https?://", description: "URL of a program, or of a directory created by make dist"}
                sha256: {type: string, pattern: "^([0-9a-f]{64})?$", description: "SHA-256 of the program, unless the URL is a directory; optional if an HTTPS server also has a .sha256 or SHA256SUMS file"}
                checksums: {type: object, additionalProperties: {type: string, pattern: "^[0-9a-f]{64}$"}, description: "SHA-256 of the programs in a directory, by architecture, such as amd64"}
                cordon: {type: boolean, description: "cordon each node during its upgrade"}
                drain: {type: boolean, description: "drain each node before its upgrade"}
                paused: {type: boolean, description: "do not upgrade further nodes"}
                timeout: {type: string, pattern: "^([0-9.]+(ms|s|m|h))*$", description: "how long the new version may take to become ready, such as 5m"}
                drainTimeout: {type: string, pattern: "^([0-9.]+(ms|s|m|h))*$", description: "how long the drain of a node may take, 10m by default"}
                action: {type: string, enum: [Restart, Reboot], description: "restart kelp or reboot the machines, instead of installing a version"}
                nodes: {type: array, items: {type: string}, description: "with action, the names of the nodes; all nodes by default"}
                ifRequired: {type: boolean, description: "with action, skip the nodes that do not need it"}
            status:
              type: object
              properties:
                phase: {type: string, enum: [Pending, Running, Paused, Done, Failed]}
                message: {type: string}
                epoch: {type: string, description: "with action, the restore generation of the request; a restore cancels it"}
                waitingSince: {type: string, format: date-time, description: "with action, since when no node can be next"}
                nodes:
                  type: array
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: {type: string}
                      state: {type: string, enum: [Draining, Running, Restarting, Skipped, Done, Failed], description: "empty until the upgrade of the node starts"}
                      version: {type: string, description: "current version of kelp"}
                      message: {type: string}
                      instance: {type: string, description: "with action, the process or the boot that must end"}
                      started: {type: string, format: date-time}
                      ended: {type: string, format: date-time}
                      cordoned: {type: boolean, description: "whether this upgrade cordoned the node and will uncordon it"}
