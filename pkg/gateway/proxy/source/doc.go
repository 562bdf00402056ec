// Package source watches the objects that the gateway pods read: the documents and the EndpointSlices.
// It needs little memory, because it stores no objects, and its client knows only these types. While
// the API is unreachable, nothing changes.
package source
