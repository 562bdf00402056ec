package recorder

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/client"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/history/view"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/upgrade/updates"
)

// Path is where a server takes a record.Selection from another one, and responds with a record.Extract.
const Path = "/v1-kelp/history"

const (
	readTimeout = 15 * time.Second
	maxRequest  = 16 << 10
	maxExtract  = 128 << 20
)

// View returns the view of a period from the files of all servers.
func (r *Recorder) View(ctx context.Context, q period.Query) (period.View, error) {
	r.viewing.Lock()
	defer r.viewing.Unlock()
	if err := ctx.Err(); err != nil {
		return period.View{}, err
	}
	v, err := view.Build(ctx, r.readAll, q, time.Now())
	v.Server = r.Config().Node.Name
	v.Off = !r.Enabled.On()
	v.Updates = r.describeUpdates(ctx)
	return v, err
}

// describeUpdates gives up soon, because the history must also be readable without a quorum.
func (r *Recorder) describeUpdates(ctx context.Context) []string {
	if r.Documents == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	stored, err := updates.Read(ctx, r.Documents)
	if err != nil {
		return []string{"could not check: the datastore does not respond"}
	}
	return stored.Summary.Lines(time.Now())
}

// readAll is a record.Source. It needs no quorum.
func (r *Recorder) readAll(ctx context.Context, s record.Selection) (extracts []record.Extract, missing []period.Missing) {
	self := r.Config().Node.Name
	others, err := observe.OtherServers(r.Config().Paths())
	if err != nil {
		missing = append(missing, period.Missing{Server: "other servers", Cause: err.Error()})
	}
	delete(others, self)
	ask := func(ctx context.Context, server string) (e record.Extract, err error) {
		if server == self {
			return r.read(ctx, s)
		}
		c := others[server]
		c.Limit = maxExtract
		err = c.Call(ctx, http.MethodPost, Path, s, &e)
		return e, err
	}
	servers := append(slices.Collect(maps.Keys(others)), self)
	slices.Sort(servers)
	for _, a := range fanout.Ask(ctx, servers, readTimeout, ask) {
		if a.Err != nil {
			missing = append(missing, period.Missing{Server: a.Machine, Cause: timeline.Text(observe.RequestCause(a.Err.Error()))})
		} else {
			extracts = append(extracts, a.Value)
		}
	}
	return extracts, missing
}

// Extracts returns the handler of Path.
func (r *Recorder) Extracts() http.Handler { return answer(r.read, http.StatusServiceUnavailable) }

// WithViews returns a handler for the local socket that also serves client.View.
func (r *Recorder) WithViews(others http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", others)
	mux.Handle("POST "+client.Path, answer(r.View, http.StatusBadRequest))
	return mux
}

// answer serves a function with JSON. Its errors get a status.
func answer[Q, A any](f func(context.Context, Q) (A, error), status int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var question Q
		if err := json.NewDecoder(io.LimitReader(r.Body, maxRequest)).Decode(&question); err != nil {
			http.Error(w, "decode request: "+err.Error(), http.StatusBadRequest)
			return
		}
		result, err := f(r.Context(), question)
		if err != nil {
			http.Error(w, err.Error(), status)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(result) // fails if the client has stopped waiting
	}
}
