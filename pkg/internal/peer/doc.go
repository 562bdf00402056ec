// Package peer sends requests to other kelp processes. Client reaches one of them directly, and
// Nodes reaches any node through the servers, which forward requests through the tunnels of agents.
package peer
