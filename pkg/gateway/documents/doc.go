// Package documents writes the routing documents of the gateway pods as Secrets.
package documents
