# Namespace of the gateway and its certificates. It is a manifest of its own, so that the certificates
# remain when the gateway is disabled: ACME servers limit how often they can be ordered again.
apiVersion: v1
kind: Namespace
metadata:
  name: kelp-gateway
  labels:
    pod-security.kubernetes.io/enforce: restricted
