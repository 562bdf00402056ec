package volumes

import (
	"cmp"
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
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// CheckExpiry returns an error if an entry of a trash may be the last copy within reach. It returns nil if
// the node of the claim shows its volume now, or if the owner has deleted the claim and the entry has had its time.
// The epoch is that of this server.
func (c *Cluster) CheckExpiry(ctx context.Context, epoch fencing.Epoch, e volumedir.Entry) error {
	if e.Reason == volumedir.ClaimDeleted {
		if err := c.checkReviewed(ctx, epoch, e); err != nil {
			return err
		}
		return c.checkRecreated(ctx, e)
	}
	pv, err := c.successorOf(ctx, e)
	if err != nil {
		return err
	}
	if pv == nil || !isLocal(pv) {
		return c.checkLastOfDeleted(ctx, e)
	}
	volume := volumedir.VolumeOf(e.Directory)
	hasOtherData := volumedir.ShapeOf(pv).FirstName(pv.Name) != e.Shape.FirstName(volume)
	isRecreated := pv.Name != volume && hasOtherData
	if isRecreated {
		if err := c.checkLastOfDeleted(ctx, e); err != nil {
			return err
		}
	}
	node := volumedir.NodeOf(pv)
	survey, err := c.SurveyStandbys(ctx, node, cmp.Or(e.Move, e.ID))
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
	entry := e.Descent()
	current := descent.Copy{Kind: descent.Directory, Stamp: survey.Stamps[pv.Name]}
	entry.Released = isRecreated
	isExpendable := descent.MayDelete(entry, current)
	switch {
	case isExpendable && !e.IsStandby(), slices.Contains(survey.Arrived, true):
		return nil
	case !isExpendable && entry.Stamp.IsRecorded() && current.Stamp.IsRecorded():
		return volumedir.ErrDiverged
	}
	return c.askWitness(ctx, e, pv, subvolume)
}

// askWitness asks the node that received or sent the data of an entry whether its disk still knows of that data. The
// stamps cannot answer if one is missing, nor for the last writes in a standby copy.
func (c *Cluster) askWitness(ctx context.Context, e volumedir.Entry, pv *corev1.PersistentVolume, subvolume string) error {
	witness := e.MovedTo
	if e.IsStandby() {
		witness = e.Shape.Node
	}
	if witness == "" {
		return nil
	}
	gone, err := c.GoneOrLost(ctx, witness)
	if err != nil {
		return err
	}
	// If the PersistentVolume has never been there, it is from an earlier snapshot, and its directory may be, too.
	isForgotten := pv.Name == volumedir.VolumeOf(e.Directory) && !slices.Contains(volumedir.ShapeOf(pv).Nodes(), witness)
	hasVolume := witness == volumedir.NodeOf(pv)
	switch {
	case gone && isForgotten:
		return volumedir.ErrDiverged
	case gone && !hasVolume, e.Move == "" && !e.IsStandby(), e.SourceLeft && subvolume != e.CopyOf:
		return nil // no further comparison is possible
	}
	survey, err := c.SurveyStandbys(ctx, witness, cmp.Or(e.Move, e.ID))
	isConfirmed := slices.Contains(survey.Arrived, true)
	mayHaveOtherDisk := !hasVolume
	if e.IsStandby() {
		isConfirmed = survey.Covers(e.ID, e.Copy)
		mayHaveOtherDisk = survey.Unsuited != ""
	}
	switch {
	case err != nil || isConfirmed:
		return err
	case mayHaveOtherDisk:
		return fmt.Errorf("node %s does not confirm that the volume of %s has the data of the copy", witness, e.Claim)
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
		Allowed:       err == nil,
		Diverged:      errors.Is(err, volumedir.ErrDiverged),
		ClaimIsBack:   errors.Is(err, volumedir.ErrClaimIsBack),
		Recreated:     errors.Is(err, volumedir.ErrRecreated),
		LastOfDeleted: errors.Is(err, volumedir.ErrLastOfDeleted),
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
