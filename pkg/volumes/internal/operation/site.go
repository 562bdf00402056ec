package operation

import (
	"cmp"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Site is a storage directory of a node.
type Site struct {
	Node string
	// NodePath is "" for the default directory.
	NodePath string
}

// String names the site as a part of a sentence.
func (s Site) String() string {
	if s.NodePath == "" {
		return "node " + s.Node
	}
	return s.NodePath + " on node " + s.Node
}

// From returns the site that has the directory now. Its node is "" if the claim has no volume yet.
func (t Transfer) From() Site {
	return Site{t.Source, job.Target{Directory: t.Directory, Path: t.SourcePath}.In()}
}

// To returns the site that gets the directory.
func (t Transfer) To() Site {
	if t.TargetDir == volumedir.DefaultDir {
		return Site{Node: t.Target}
	}
	return Site{t.Target, cmp.Or(t.TargetDir, t.Shape.NodePath)}
}

// InPlace reports whether the new directory takes the place of the old one.
func (t Transfer) InPlace() bool { return t.From() == t.To() }

// SetNodePath chooses the node path on the target, or the default directory for "".
func (t *Transfer) SetNodePath(nodePath string) {
	t.TargetDir = ""
	if nodePath != t.Shape.NodePath {
		t.TargetDir = cmp.Or(nodePath, volumedir.DefaultDir)
	}
}

// At returns what tells a job on a site which volume it is for.
func (t Transfer) At(s Site) job.Target {
	if s.NodePath != t.From().NodePath {
		return job.Target{Directory: t.Directory, NodePath: s.NodePath}
	}
	return job.Target{Directory: t.Directory, Path: t.SourcePath}
}
