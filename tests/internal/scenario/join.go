package scenario

import (
	"fmt"
	"testing"
)

// AgentConfig returns the configuration of an agent.
func AgentConfig(s *Server, token string) string {
	return fmt.Sprintf("server: https://%s:6443\ntoken: %s\n", s.Address, token)
}

// AgentToken returns the token for agents that a server creates at its first start.
func (s *Server) AgentToken(t *testing.T) string { return s.MustShell(t, "cat "+AgentTokenFile) }

// ServerConfig returns the configuration of a server that joins others.
func ServerConfig(s *Server, token string) string {
	return fmt.Sprintf("server: https://%s:6443\ntoken: %s\n", s.Address, token)
}

// ServerToken returns the token for servers that the first server creates at its first start.
func (s *Server) ServerToken(t *testing.T) string {
	return s.MustShell(t, "cat "+DataDir+"/server/token")
}
