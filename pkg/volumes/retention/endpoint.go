package retention

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// AnswerNode returns the fates of the entries that a node asks about. Timeout replaces the time that another node
// may take.
func (c Keeper) AnswerNode(ctx context.Context, node string, q volumedir.Question, timeout time.Duration) (volumedir.Answer, error) {
	search := volumes.Search{OnlyTrash: true, Timeout: timeout}
	if len(q.Entries) == 1 {
		search.Claim = q.Entries[0].Claim
	}
	found, err := c.FindCopies(ctx, search)
	if err != nil {
		return volumedir.Answer{}, err
	}
	addQuestion(&found, node, q)
	judged, err := c.Judge(ctx, found, timeout)
	if err != nil {
		return volumedir.Answer{}, err
	}
	fates := judged.Fates()
	answer := volumedir.Answer{Fates: map[string]volumedir.Fate{}}
	for _, e := range q.Entries {
		answer.Fates[e.ID] = fates[copies.ID{Kind: copies.Trash, Node: node, Name: e.ID}]
	}
	return answer, nil
}

// ExpiryEndpoint serves volumedir.ExpiryPath. It changes nothing, and tells a node only about its own entries.
type ExpiryEndpoint struct {
	Connect func() (*volumes.Cluster, error)
	// Identify returns the machine in the client certificate of a request, "" if there is none.
	Identify func(*http.Request) string
	// Paths are those of this server, and lead to its epoch.
	Paths config.Paths
}

// maxQuestion limits a volumedir.Question, in bytes of JSON.
const maxQuestion = 8 << 20

// ServeHTTP implements http.Handler.
func (x ExpiryEndpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	node := x.Identify(r)
	if node == "" {
		http.Error(w, "only machines of the cluster can ask, with their certificate", http.StatusUnauthorized)
		return
	}
	var body struct {
		volumedir.Question
		volumedir.Entry // a node of format 7 posts one entry
	}
	err := json.NewDecoder(io.LimitReader(r.Body, maxQuestion)).Decode(&body)
	isFormat7 := body.Entries == nil
	if isFormat7 {
		body.Entries = []volumedir.AgedEntry{{Entry: body.Entry}}
	}
	if err != nil || len(body.Entries) > volumedir.MaxAsked || isFormat7 && !volumedir.ValidName(body.Directory) {
		http.Error(w, "invalid entries", http.StatusBadRequest)
		return
	}
	answer, err := x.answer(r.Context(), node, body.Question)
	if err != nil {
		log.G(r.Context()).WithError(err).WithField("node", node).Debug("failed to judge trash of volumes")
		http.Error(w, "failed to judge the entries", http.StatusServiceUnavailable)
		return
	}
	var response any = answer
	if isFormat7 {
		response = forFormat7(answer.Fates[body.ID])
	}
	_ = json.NewEncoder(w).Encode(response) // without a response, the entries stay
}

func (x ExpiryEndpoint) answer(ctx context.Context, node string, q volumedir.Question) (volumedir.Answer, error) {
	epoch, err := fencing.Current(x.Paths)
	if err != nil {
		return volumedir.Answer{}, err
	}
	cluster, err := x.Connect()
	if err != nil {
		return volumedir.Answer{}, err
	}
	return For(cluster.InEpoch(epoch)).AnswerNode(ctx, node, q, volumes.QuickTimeout)
}

// answerOfFormat7 is a fate as a node of format 7 reads it. Without it, a full disk there would delete the data
// for which a claim waits.
type answerOfFormat7 struct {
	Allowed       bool `json:"allowed"`
	Diverged      bool `json:"diverged,omitempty"`
	ClaimIsBack   bool `json:"claimIsBack,omitempty"`
	Recreated     bool `json:"recreated,omitempty"`
	LastOfDeleted bool `json:"lastOfDeleted,omitempty"`
}

func forFormat7(fate volumedir.Fate) answerOfFormat7 {
	return answerOfFormat7{
		Allowed:       fate.IsDispensable(),
		Diverged:      fate.Why == volumedir.WhyDiverged,
		ClaimIsBack:   fate.Why == volumedir.WhyClaimIsBack || fate.Why == volumedir.WhyAwaited,
		Recreated:     fate.Why == volumedir.WhyLacked,
		LastOfDeleted: fate.Why == volumedir.WhyLastOfDeleted,
	}
}

// addQuestion adds what a node says about its own trash: the exact ages, and the entries that it has not listed in time.
func addQuestion(f *volumes.Found, name string, q volumedir.Question) {
	node := f.Facts.Nodes[name]
	for _, e := range q.Entries {
		i := slices.IndexFunc(node.Trash, func(d volumes.Deleted) bool { return d.ID == e.ID })
		if i >= 0 {
			node.Trash[i].AgeSeconds = e.AgeSeconds
			continue
		}
		node.Trash = append(node.Trash, volumes.Deleted{Entry: e.Entry, Node: name, Bytes: -1, AgeSeconds: e.AgeSeconds})
	}
	f.Facts.Nodes[name] = node
	f.Facts.Retention.KeepOn = map[string]time.Duration{name: time.Duration(q.KeepSeconds) * time.Second}
	f.ByClaim = copies.List(f.Facts)
}
