package restartreport

import (
	"encoding/json"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Annotation is the annotation of a Node that contains its Report.
const Annotation = "kelp.io/restart"

// maxSize limits a report, in bytes. Parts of it are copied to an object that all nodes share.
const maxSize = 8 << 10

// Report is what a node says about itself.
type Report struct {
	// Version is that of the kelp that wrote the report. An older one leaves it behind after a rollback.
	Version      string   `json:"version"`
	NeedsRestart []string `json:"needsRestart,omitempty"` // settings that have changed
	NeedsReboot  bool     `json:"needsReboot,omitempty"`  // the operating system asks for one
	Answer       Answer   `json:"answer,omitzero"`
	// Hold is why it is not safe to stop the machine now. It is set only while a request is in progress.
	Hold string `json:"hold,omitempty"`
	Installation
}

// Installation describes the binary of a node.
type Installation struct {
	// Line has its format and minor releases. Only within one line can an upgrade be taken back.
	Line     string `json:"line,omitempty"`
	Packaged bool   `json:"packaged,omitempty"`
	Left     []Left `json:"left,omitempty"`
	// Unconfirmed is set while a failed start would still roll it back.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// Left is a newer version from which a node has returned.
type Left struct {
	Version string `json:"version"`
	// ByUpgrade is set if its Upgrade has taken it back. Otherwise a person has, or it did not start.
	ByUpgrade bool `json:"byUpgrade,omitempty"`
}

// Answer is the response of a node to the request for a restart or a reboot that is in progress.
type Answer struct {
	Request  types.UID `json:"request"`
	Instance string    `json:"instance,omitempty"` // changes with the restart or the reboot
	Problem  string    `json:"problem,omitempty"`  // why the node cannot do it
}

// Of returns the report of a node. Found is false if the kelp that runs there has written no valid one.
func Of(n *corev1.Node) (r Report, found bool) {
	text := n.Annotations[Annotation]
	if text == "" || len(text) > maxSize || json.Unmarshal([]byte(text), &r) != nil || r.Version != n.Status.NodeInfo.KubeletVersion {
		return Report{}, false
	}
	return r, true
}

// FormatOf returns the format that a node has last reported, also while it changes its version. It returns 0
// if there is no report, or one from before format 6.
func FormatOf(n *corev1.Node) int {
	var r Report
	if json.Unmarshal([]byte(n.Annotations[Annotation]), &r) != nil {
		return 0
	}
	_, number, _ := strings.Cut(r.Line, ", format ")
	format, _ := strconv.Atoi(number)
	return format
}
