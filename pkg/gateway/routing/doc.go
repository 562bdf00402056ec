// Package routing defines the documents that tell the gateway pods what to serve. kelp's leader
// computes them from Ingresses and the objects of the Gateway API, and stores each as a Secret in
// the namespace of the gateway pods. The pods can read only this namespace and EndpointSlices, so
// root on a node gains neither other Secrets nor the right to change what other nodes serve.
package routing
