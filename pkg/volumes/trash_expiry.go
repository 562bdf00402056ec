package volumes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// CheckExpiry returns an error if an entry of a trash may be the last copy within reach. It returns nil if
// the node of the claim shows its volume now, or if the owner has deleted both. The epoch is that of this server.
func (c *Cluster) CheckExpiry(ctx context.Context, epoch fencing.Epoch, e volumedir.Entry) error {
	willKeep, err := c.Operations.WillKeep(ctx, e)
	if err != nil {
		return err
	}
	if willKeep {
		return fmt.Errorf("keep data of %s: %w", e.Claim, volumedir.ErrClaimIsBack)
	}
	if e.Reason == volumedir.ClaimDeleted {
		if err := c.checkReviewed(ctx, epoch, e); err != nil {
			return err
		}
		return c.checkRecreated(ctx, e)
	}
	pv, err := c.successorOf(ctx, e)
	if err != nil || pv == nil || !isLocal(pv) {
		return err
	}
	node := volumedir.NodeOf(pv)
	survey, err := c.SurveyStandbys(ctx, node)
	if err != nil {
		return err
	}
	subvolume, present := survey.Volumes[filepath.Base(volumedir.PathOf(pv))]
	if !present {
		return fmt.Errorf("the volume of %s is missing on node %s", e.Claim, node)
	}
	if survey.ReadOnly { // it can show the volume of a dead disk from its cache
		return fmt.Errorf("the volume disk of node %s is read-only", node)
	}
	if err := c.checkRemembered(ctx, e, pv); err != nil {
		return err
	}
	switch {
	case e.Move != "":
		return c.checkArrival(ctx, e, node)
	case e.SourceLeft && subvolume != e.CopyOf:
		return nil
	}
	return c.checkDescent(ctx, e, node)
}

// checkRemembered returns ErrDiverged if the better copy of an entry was on a node that is gone, and the
// PersistentVolume has never been there. It is then from an earlier snapshot, and so can its directory be.
func (c *Cluster) checkRemembered(ctx context.Context, e volumedir.Entry, pv *corev1.PersistentVolume) error {
	node := e.MovedTo
	if e.IsStandby() {
		node = e.Shape.Node
	}
	if node == "" || pv.Name != volumedir.VolumeOf(e.Directory) || slices.Contains(volumedir.ShapeOf(pv).Nodes(), node) {
		return nil
	}
	gone, err := c.GoneOrLost(ctx, node)
	if gone && err == nil {
		return volumedir.ErrDiverged
	}
	return err
}

// checkArrival returns nil if the disk to which a move has led still knows of it. A directory with the name
// of the volume, which is on a node now, proves nothing: it can be from an earlier stay.
func (c *Cluster) checkArrival(ctx context.Context, e volumedir.Entry, node string) error {
	if e.MovedTo != node {
		gone, err := c.GoneOrLost(ctx, e.MovedTo)
		if gone || err != nil {
			return err
		}
	}
	survey, err := c.SurveyStandbys(ctx, e.MovedTo, e.Move)
	switch {
	case err != nil || slices.Contains(survey.Arrived, true):
		return err
	case len(survey.Arrived) == 0 || e.MovedTo != node: // it has format 5, or may have got a new disk since
		return fmt.Errorf("node %s does not confirm the move of %s", e.MovedTo, e.Claim)
	}
	return volumedir.ErrDiverged
}

// checkDescent returns nil if the former primary of a standby copy has had all its writes. The volume is
// on a node now, which has got it from there unless it is the same.
func (c *Cluster) checkDescent(ctx context.Context, e volumedir.Entry, node string) error {
	if !e.IsStandby() {
		return nil
	}
	primary := e.Shape.Node
	if primary != node {
		gone, err := c.GoneOrLost(ctx, primary)
		if gone || err != nil {
			return err // the comparison at the end of the pair was the last one possible
		}
	}
	survey, err := c.SurveyStandbys(ctx, primary)
	switch {
	case err != nil || survey.Covers(e.ID, e.Copy):
		return err
	case survey.Histories == nil || survey.Unsuited != "":
		return fmt.Errorf("node %s does not show the history of its volumes", primary)
	}
	return volumedir.ErrDiverged
}

// successorOf returns the PersistentVolume that an entry was a copy of, else the one that its claim has
// now, else nil.
func (c *Cluster) successorOf(ctx context.Context, e volumedir.Entry) (*corev1.PersistentVolume, error) {
	api := c.Kube.CoreV1().PersistentVolumes()
	pv, err := api.Get(ctx, volumedir.VolumeOf(e.Directory), metav1.GetOptions{})
	if !apierrors.IsNotFound(err) {
		return pv, err
	}
	namespace, name, _ := strings.Cut(e.Claim, "/")
	claim, err := c.Kube.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	case claim.Spec.VolumeName == "":
		return nil, fmt.Errorf("claim %s has no volume", e.Claim)
	}
	return api.Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
}

// ExpiryEndpoint serves volumedir.ExpiryPath. It changes nothing, and tells a node only yes or no.
type ExpiryEndpoint struct {
	Connect func() (*Cluster, error)
	// Identify returns the machine in the client certificate of a request, "" if there is none.
	Identify func(*http.Request) string
	// Paths are those of this server, and lead to its epoch.
	Paths config.Paths
}

// ServeHTTP implements http.Handler.
func (x ExpiryEndpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	node := x.Identify(r)
	if node == "" {
		http.Error(w, "only machines of the cluster can ask, with their certificate", http.StatusUnauthorized)
		return
	}
	var e volumedir.Entry
	err := json.NewDecoder(io.LimitReader(r.Body, 16<<10)).Decode(&e)
	if err != nil || !volumedir.ValidName(e.Directory) {
		http.Error(w, "invalid entry", http.StatusBadRequest)
		return
	}
	if e.Reason == volumedir.ClaimDeleted && e.Shape.Node == "" { // a leader of format 3 describes no volume
		e.Shape.Node = node
	}
	err = x.check(r.Context(), e)
	if err != nil {
		log.G(r.Context()).WithError(err).WithField("name", e.Directory).Debug("refused expiry of volume in the trash")
	}
	response := volumedir.Expiry{
		Allowed:     err == nil,
		Diverged:    errors.Is(err, volumedir.ErrDiverged),
		ClaimIsBack: errors.Is(err, volumedir.ErrClaimIsBack),
		Recreated:   errors.Is(err, volumedir.ErrRecreated),
	}
	_ = json.NewEncoder(w).Encode(response) // without a response, the entry stays
}

func (x ExpiryEndpoint) check(ctx context.Context, e volumedir.Entry) error {
	epoch, err := fencing.Current(x.Paths)
	if err != nil {
		return err
	}
	cluster, err := x.Connect()
	if err != nil {
		return err
	}
	return cluster.CheckExpiry(ctx, epoch, e)
}
