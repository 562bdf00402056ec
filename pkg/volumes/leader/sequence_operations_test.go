package leader

import (
	"context"
	"os"

	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

var importFiles = action{forms: []string{"import the files of CLAIM and a new record with --replace"}, run: func(ctx context.Context, s *site, next step) effect {
	current, found := s.mounted()[next.claim]
	if !found {
		return effect{}
	}
	dir := s.t.TempDir()
	must(s.t, os.CopyFS(dir, os.DirFS(current)))
	s.addRecord(next.claim, dir)
	source, err := node.DirectorySource(ctx, dir, s.dir.Path)
	must(s.t, err)
	s.report(s.Import(ctx, planning.ImportRequest{Claim: next.claim, Replace: true, Send: source.Send}, s.show))
	return effect{}
}}

// The directory has not moved, but the operation takes the same steps as if it had.
var rebind = action{forms: []string{"bind CLAIM to its directory again"}, run: func(ctx context.Context, s *site, next step) effect {
	if v, found := s.volumeOf(next.claim); found && s.isUp(v.Node()) {
		t := s.transferTo(next.claim, v.Node())
		t.IfMissing = true
		must(s.t, s.Operations.Submit(ctx, operation.NewTransfer(operation.Rebind, t)))
	}
	return effect{}
}}

var checkBackups = action{forms: []string{"verify the backups", "delete the backups of SNAPSHOT"}, run: func(ctx context.Context, s *site, next step) effect {
	set := s.snapshotOf(next).set
	if next.variant == 1 && set != "" {
		s.say(s.Forget(ctx, set))
		return effect{mayDelete: func(c foundCopy) bool { return c.repository != "" }}
	}
	_, err := s.Verify(ctx, nil, false, nil)
	s.say(err)
	return effect{}
}}
