package join

import "net/http"

// IsServer reports whether a request has the client certificate of kelp itself, which only servers have.
func (s *Server) IsServer(r *http.Request) bool {
	leaf := s.verifyClient(r, false)
	return leaf != nil && leaf.Subject.CommonName == serverUser
}
