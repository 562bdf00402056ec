# A HelmChart installs a Helm chart, and a HelmChartConfig overrides its values, as in k3s and RKE2.
# A chart can create all kinds of objects, so only cluster administrators may create these objects.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: helmcharts.helm.cattle.io
spec:
  group: helm.cattle.io
  names:
    kind: HelmChart
    listKind: HelmChartList
    plural: helmcharts
    singular: helmchart
    shortNames: [hc]
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Chart, type: string, jsonPath: .spec.chart}
        - {name: Version, type: string, jsonPath: .status.version}
        - {name: TargetNamespace, type: string, jsonPath: .status.namespace}
        - {name: State, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Repo, type: string, jsonPath: .spec.repo, priority: 1}
        - {name: Message, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].message', priority: 1}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                chart: {type: string, description: "name of the chart in the repository or in the charts directory of a server, or the URL of an archive or OCI chart"}
                version: {type: string, description: "version or range of versions (default: the newest)"}
                repo: {type: string, description: "URL of the chart repository"}
                chartContent: {type: string, description: "archive of the chart in base64, instead of chart"}
                targetNamespace: {type: string, description: "namespace of the release (default: that of the HelmChart)"}
                createNamespace: {type: boolean, description: "create the namespace of the release"}
                values: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "values, which override valuesContent"}
                valuesContent: {type: string, description: "values as YAML"}
                valuesSecrets:
                  type: array
                  description: "Secrets with further values, which override the previous ones"
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: {type: string, description: "name of a Secret in the namespace of the HelmChart"}
                      keys: {type: array, items: {type: string}, description: "keys that contain values as YAML"}
                      ignoreUpdates: {type: boolean, description: "the Secret is optional, and its changes do not upgrade the release"}
                set: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "single values by path, such as image.tag, which override all others"}
                timeout: {type: string, description: "how long to wait for each hook, such as 10m (default: 5m)"}
                failurePolicy: {type: string, enum: ["", retry, reinstall, abort], description: "after a failed upgrade: repeat the upgrade (default), uninstall the release and install it again, or wait for a change"}
                backOffLimit: {type: integer, format: int32, minimum: 0, description: "number of retries before kelp waits for a change (default: no limit)"}
                takeOwnership: {type: boolean, description: "adopt existing objects that belong to no release"}
                serverSide: {x-kubernetes-preserve-unknown-fields: true, description: "use server-side apply: true, false, or auto"}
                forceConflicts: {type: boolean, description: "overwrite fields that others have changed (default: true)"}
                authSecret:
                  type: object
                  description: "Secret with username and password, or tls.crt and tls.key, for the repository"
                  properties:
                    name: {type: string}
                authPassCredentials: {type: boolean, description: "send the credentials to all hosts from which the repository offers charts"}
                dockerRegistrySecret:
                  type: object
                  description: "Secret of type kubernetes.io/dockerconfigjson for an OCI registry"
                  properties:
                    name: {type: string}
                repoCA: {type: string, description: "CA certificates of the repository, in PEM format"}
                repoCAConfigMap:
                  type: object
                  description: "ConfigMap with CA certificates of the repository"
                  properties:
                    name: {type: string}
                insecureSkipTLSVerify: {type: boolean, description: "do not verify the certificate of the repository"}
                plainHTTP: {type: boolean, description: "connect to an OCI registry without TLS"}
                helmVersion: {type: string, description: "v3 and v4 have no effect; others are rejected"}
                driver: {type: string, description: "only secret is supported"}
                bootstrap: {type: boolean, description: "no effect: kelp needs no pod to install a chart"}
                jobImage: {type: string, description: "no effect: kelp needs no pod to install a chart"}
                podSecurityContext: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "no effect: kelp needs no pod to install a chart"}
                securityContext: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "no effect: kelp needs no pod to install a chart"}
            status:
              type: object
              properties:
                namespace: {type: string, description: "namespace of the release"}
                revision: {type: integer, format: int64, description: "revision of the release"}
                version: {type: string, description: "version of the installed chart"}
                appVersion: {type: string, description: "version of the application, from the chart"}
                objects:
                  type: array
                  description: "objects of the release outside its namespace"
                  items:
                    type: object
                    properties:
                      group: {type: string}
                      version: {type: string}
                      resource: {type: string}
                      namespace: {type: string}
                      name: {type: string}
                objectsRevision: {type: integer, format: int64, description: "last revision whose objects are listed"}
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string, description: "Ready or Failed"}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: helmchartconfigs.helm.cattle.io
spec:
  group: helm.cattle.io
  names:
    kind: HelmChartConfig
    listKind: HelmChartConfigList
    plural: helmchartconfigs
    singular: helmchartconfig
    shortNames: [hcc]
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: "overrides values of the HelmChart with the same name and namespace"
          properties:
            spec:
              type: object
              properties:
                values: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "values, which override valuesContent"}
                valuesContent: {type: string, description: "values as YAML, which override those of the HelmChart"}
                valuesSecrets:
                  type: array
                  description: "Secrets with further values, which override the previous ones"
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: {type: string, description: "name of a Secret in the same namespace"}
                      keys: {type: array, items: {type: string}, description: "keys that contain values as YAML"}
                      ignoreUpdates: {type: boolean, description: "the Secret is optional, and its changes do not upgrade the release"}
                failurePolicy: {type: string, enum: ["", retry, reinstall, abort], description: "overrides failurePolicy of the HelmChart"}
                serverSide: {x-kubernetes-preserve-unknown-fields: true, description: "overrides serverSide of the HelmChart"}
                forceConflicts: {type: boolean, description: "overrides forceConflicts of the HelmChart"}
