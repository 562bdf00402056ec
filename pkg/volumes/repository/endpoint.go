package repository

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"regexp"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
)

// Path is the path of the repositories on servers. The names of a repository and of a
// grant follow.
const Path = "/v1-kelp/volume-repositories/"

// SecretsFile is the path below a grant at which a machine gets its secrets.
const SecretsFile = "secrets"

// ValidName matches the names of repositories.
var ValidName = regexp.MustCompile(`^[a-z0-9-]{1,100}$`)

// errNotGranted reports a request that the current grant of a repository does not allow.
var errNotGranted = errors.New("this machine has no such access to the repository")

// Secrets are what a machine needs for a job, and must not be in the audit log.
type Secrets struct {
	Password string      `json:"password"`
	Pods     []hook.Plan `json:"pods,omitempty"`
}

// Endpoint serves repositories to the restic of machines, in restic's REST protocol.
type Endpoint struct {
	Documents *state.Store
	Stores    *Stores
	// Identify returns the machine in the client certificate of a request, "" if there is none.
	Identify func(*http.Request) string
}

// Register registers the endpoint with a function like http.ServeMux.Handle.
func (e *Endpoint) Register(handle func(pattern string, h http.Handler)) {
	handle(Path+"{repository}/{grant}/{file...}", e)
}

// ServeHTTP implements http.Handler.
func (e *Endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	machine := e.Identify(r)
	if machine == "" {
		http.Error(w, "only machines of the cluster can use repositories, with their certificate", http.StatusUnauthorized)
		return
	}
	granted := func() (Record, error) {
		return e.granted(r.Context(), r.PathValue("repository"), r.PathValue("grant"), machine)
	}
	repo, err := granted()
	var files Store
	if err == nil {
		files, err = e.Stores.Open(r.Context(), repo.Location, repo.Name, repo.Grant.Access)
	}
	switch {
	case err != nil:
	case r.PathValue("file") == SecretsFile:
		err = e.serveSecrets(w, r, repo, files)
	default:
		err = session{files, repo.Grant.Access, func() error { _, err := granted(); return err }}.serve(w, r)
		if err == nil && r.Method == http.MethodPost && r.PathValue("file") == configFile {
			// restic writes it last. From now on, an interrupted first backup continues in this repository.
			err = e.whileGranted(r.Context(), repo, func(now *Record) { now.Created = true })
		}
	}
	if err == nil {
		return
	}
	status := statusOf(err)
	if status >= http.StatusInternalServerError && repo.Grant != nil && r.Context().Err() == nil {
		e.recordProblem(r.Context(), repo, err)
	}
	// Upstream (restic 0.18): it sends the file again for a quarter of an hour, also while the pods of a move
	// wait. Remove it when restic gives up at this status. TestFullDiskOfSnapshotsLosesNothing covers it.
	if status == http.StatusInsufficientStorage {
		status = http.StatusForbidden
	}
	http.Error(w, err.Error(), status)
}

// granted returns a repository if a machine has its current grant.
func (e *Endpoint) granted(ctx context.Context, name, id, machine string) (Record, error) {
	if !ValidName.MatchString(name) {
		return Record{}, errNotGranted
	}
	r, err := state.Get[Record](ctx, e.Documents, Record{Name: name}.Document())
	if err != nil {
		return Record{}, notMissing(err)
	}
	if r.Grant == nil || r.Grant.ID != id || r.Grant.Machine != machine {
		return Record{}, errNotGranted
	}
	return r, nil
}

// serveSecrets also checks the storage, because restic would try for up to a quarter of an hour.
func (e *Endpoint) serveSecrets(w http.ResponseWriter, r *http.Request, repo Record, files Store) error {
	_, err := files.Size(r.Context(), configFile)
	isNew := !repo.Created && errors.Is(err, fs.ErrNotExist)
	if err != nil && !isNew {
		return err
	}
	password, err := e.Documents.Open(repo.Document(), PasswordField, repo.Password)
	if err != nil {
		return notMissing(err)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(Secrets{Password: string(password), Pods: repo.Grant.Pods}) // the client may have disconnected
	return nil
}

// recordProblem passes the first error of the storage to the leader.
func (e *Endpoint) recordProblem(ctx context.Context, repo Record, problem error) {
	if repo.Grant.Problem != "" {
		return
	}
	log.G(ctx).WithError(problem).WithField("name", repo.Claim).Warn("failed to access volume backups")
	_ = e.whileGranted(ctx, repo, func(now *Record) { now.Grant.Problem = problem.Error() }) // the job fails without it, too
}

// whileGranted changes the record of a repository, unless its grant has ended.
func (e *Endpoint) whileGranted(ctx context.Context, repo Record, change func(*Record)) error {
	return state.Update(ctx, e.Documents, repo.Document(), func(now *Record) error {
		if now.Grant == nil || now.Grant.ID != repo.Grant.ID {
			return errNotGranted
		}
		change(now)
		return nil
	})
}

func statusOf(err error) int {
	switch {
	case errors.Is(err, errNotGranted):
		return http.StatusForbidden
	case errors.Is(err, errBadRequest):
		return http.StatusBadRequest
	case errors.Is(err, errRange):
		return http.StatusRequestedRangeNotSatisfiable
	case errors.Is(err, fs.ErrNotExist):
		return http.StatusNotFound
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return http.StatusInsufficientStorage
	}
	return http.StatusInternalServerError
}
