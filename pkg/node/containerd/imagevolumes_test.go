package containerd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	specs "github.com/opencontainers/runtime-spec/specs-go"
)

func TestOnlyImageVolumesInWritableClaimsAreDropped(t *testing.T) {
	t.Parallel()
	ofImage := func(at string) specs.Mount {
		return specs.Mount{Destination: at, Source: "/root/io.containerd.grpc.v1.cri/containers/id/volumes/1"}
	}
	mounts := []specs.Mount{
		{Destination: "/data/", Source: "/claim"}, {Destination: "/data/tmp", Source: "/empty-dir"},
		{Destination: "/data/tmp/kept", Source: "/other-claim"}, {Destination: "/media", Source: "/read-only-claim"}, ofImage("/data/db"),
	}
	claims := []string{"/data", "data/tmp/kept/"}
	for at, want := range map[string]string{
		"/data/db": "/claim/db", "/data/db/wal/": "/claim/db/wal", "/data/tmp/kept/a": "/other-claim/a",
		"/data/tmp/cache": "", "/media/thumbnails": "", "/database": "", "/": "",
	} {
		got := ""
		if claim, inside, hides := hiddenClaim(ofImage(at), mounts, "id", claims); hides {
			got = filepath.Join(claim.Source, inside)
		}
		if got != want {
			t.Errorf("the VOLUME %s hides %q, want %q", at, got, want)
		}
	}
	if _, _, hides := hiddenClaim(mounts[1], mounts, "id", claims); hides {
		t.Error("a mount of the pod is dropped")
	}
}

func TestDirectoryOfImageVolumeGetsItsModeUnlessItHasData(t *testing.T) {
	t.Parallel()
	claim, ofImage, outside := t.TempDir(), t.TempDir(), t.TempDir()
	err := errors.Join(
		os.Chmod(ofImage, 0o770), os.Mkdir(claim+"/left", 0o700), os.Mkdir(claim+"/used", 0o700),
		os.WriteFile(claim+"/used/rows", nil, 0o600), os.Symlink(outside, claim+"/link"),
	)
	if err != nil {
		t.Fatal(err)
	}
	for inside, want := range map[string]fs.FileMode{"new/db": 0o770, "left": 0o770, "used": 0o700} {
		if err := prepareDirectory(claim, inside, ofImage); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(filepath.Join(claim, inside)); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: got %v, %v, want the mode %v", inside, info, err, want)
		}
	}
	err = prepareDirectory(claim, "link/db", ofImage)
	if entries, _ := os.ReadDir(outside); err == nil || len(entries) > 0 {
		t.Errorf("a link has led out of the claim: %v, %v", entries, err)
	}
}
