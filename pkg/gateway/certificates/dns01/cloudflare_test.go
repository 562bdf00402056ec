package dns01

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

type cloudflareRecord struct {
	ID, Type, Name, Content string
	TTL                     int
}

// standIn imitates the part of Cloudflare's API that libdns uses, for the zone example.com.
type standIn struct {
	records     []cloudflareRecord
	rateLimited bool // searches for records fail
}

func (s *standIn) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	status, result := s.serve(r)
	w.WriteHeader(status)
	err := json.NewEncoder(w).Encode(map[string]any{"result": result})
	return w.Result(), err
}

func (s *standIn) serve(r *http.Request) (int, any) {
	if r.Header.Get("Authorization") != "Bearer token" {
		return http.StatusForbidden, nil
	}
	const records = " /client/v4/zones/1/dns_records"
	name, call := r.URL.Query().Get("name"), r.Method+" "+r.URL.Path
	switch call {
	case "GET /client/v4/zones":
		return http.StatusOK, map[string][]cloudflareRecord{"example.com": {{ID: "1", Name: name}}}[name]
	case "GET" + records:
		if s.rateLimited {
			return http.StatusTooManyRequests, nil
		}
		return http.StatusOK, slices.DeleteFunc(slices.Clone(s.records), func(c cloudflareRecord) bool { return c.Name != name })
	case "POST" + records:
		var added cloudflareRecord
		if json.NewDecoder(r.Body).Decode(&added) != nil {
			return http.StatusBadRequest, nil
		}
		added.ID, added.Name = "new", added.Name+".example.com"
		s.records = append(s.records, added)
		return http.StatusOK, added
	}
	for i, c := range s.records {
		if call == "DELETE"+records+"/"+c.ID {
			s.records = slices.Delete(s.records, i, i+1)
			return http.StatusOK, map[string]string{"id": c.ID}
		}
	}
	return http.StatusNotFound, nil
}

func TestCloudflare(t *testing.T) {
	t.Parallel()
	theirs := cloudflareRecord{"old", "TXT", "_acme-challenge.app.example.com", `"not ours"`, 300}
	api := &standIn{records: []cloudflareRecord{theirs}}
	p := cloudflareAPI{token: "token", transport: api}
	checkError(t, p.Add(t.Context(), challenge), "")
	if !slices.Equal(api.records, []cloudflareRecord{theirs, {"new", "TXT", theirs.Name, `"ours"`, 60}}) {
		t.Errorf("the records are %v", api.records)
	}
	api.rateLimited = true
	checkError(t, p.Remove(t.Context(), challenge), "429")
	api.rateLimited = false
	for range 2 {
		checkError(t, p.Remove(t.Context(), challenge), "")
	}
	if !slices.Equal(api.records, []cloudflareRecord{theirs}) {
		t.Errorf("after the removal, the records are %v", api.records)
	}
	checkError(t, p.Add(t.Context(), Record{"_acme-challenge.example.org.", "ours"}), "has no zone")
	p.token = "wrong"
	checkError(t, p.Add(t.Context(), challenge), "403")
}
