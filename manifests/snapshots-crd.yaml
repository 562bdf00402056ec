# A Snapshot shows a snapshot of the datastore. To delete a snapshot, delete its file with "kelp
# snapshot delete": a deleted object is created again while the file exists.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: snapshots.kelp.io
spec:
  group: kelp.io
  names:
    kind: Snapshot
    listKind: SnapshotList
    plural: snapshots
    singular: snapshot
  scope: Cluster
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Node, type: string, jsonPath: .spec.node}
        - {name: State, type: string, jsonPath: .status.state}
        - {name: Reason, type: string, jsonPath: .spec.reason}
        - {name: Size, type: integer, jsonPath: .status.size}
        - {name: Revision, type: integer, jsonPath: .status.revision}
        - {name: Created, type: date, jsonPath: .spec.created}
        - {name: Location, type: string, jsonPath: .spec.location, priority: 1}
        - {name: Uploaded, type: string, jsonPath: .status.uploaded, priority: 1}
        - {name: Message, type: string, jsonPath: .status.message, priority: 1}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                node: {type: string, description: "server that saved the snapshot"}
                location: {type: string, description: "path of the file on that server"}
                reason: {type: string}
                pinned: {type: boolean, description: "never deleted by retention"}
                created: {type: string, format: date-time}
            status:
              type: object
              properties:
                state: {type: string, enum: [Good, Failed]}
                message: {type: string}
                size: {type: integer, format: int64, description: "size of the file in bytes"}
                revision: {type: integer, format: int64, description: "revision of the datastore"}
                keys: {type: integer, format: int64}
                sha256: {type: string, description: "SHA-256 of the content"}
                incomplete: {type: boolean, description: "it lacks volumes, or its copy lacks images"}
                uploaded: {type: string, description: "URL of the copy in the object store"}
                verified: {type: string, format: date-time, description: "time of the last complete verification"}
