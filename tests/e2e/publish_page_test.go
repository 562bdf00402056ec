//go:build e2e && release

package e2e

import (
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// scratchClone clones the last commit. It takes over the checkout's build output and downloads, so
// that a release costs little more than one link of kelp.
const scratchClone = `
git clone --quiet --no-tags "$CHECKOUT" .
git config user.name owner
git config user.email owner@kelp.invalid
git config commit.gpgSign false
git config tag.gpgSign false
mkdir -p .build "$CHECKOUT"/.build/{container,sources}
(cd "$CHECKOUT" && cp --archive --parents .build/{programs,stamps} pkg/node/{payload,images}/embedded scripts/modules/cni/*/ "$OLDPWD")
ln -s "$CHECKOUT"/.build/{container,sources} .build/
`

// releasePage is a scratch clone, and a server with its releases at the same paths as on GitHub.
type releasePage struct {
	dir  string
	site string
}

const releasesPath = "/owner/kelp/releases"

func startReleasePage(t *testing.T) *releasePage {
	t.Helper()
	p := &releasePage{dir: t.TempDir()}
	for _, name := range []string{"bin", "clone", "page"} {
		if err := os.Mkdir(filepath.Join(p.dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	files := http.FileServer(http.Dir(filepath.Join(p.dir, "page")))
	mux := http.NewServeMux()
	mux.Handle(releasesPath+"/download/", http.StripPrefix(releasesPath+"/download", files))
	mux.HandleFunc(releasesPath+"/latest/download/{file}", p.redirectToLatest)
	p.site = scenario.ServeInLab(t, mux)
	p.mustRun(t, scratchClone)
	p.mustRun(t, `install "$CHECKOUT/scripts/testdata/gh" ../bin/`)
	return p
}

func (p *releasePage) redirectToLatest(w http.ResponseWriter, r *http.Request) {
	tag, err := os.ReadFile(filepath.Join(p.dir, "latest"))
	if err != nil {
		http.NotFound(w, r)
		return
	}
	http.Redirect(w, r, releasesPath+"/download/"+url.QueryEscape(string(tag))+"/"+r.PathValue("file"), http.StatusFound)
}

// latest returns the address that stays the same for all releases.
func (p *releasePage) latest() string { return p.site + releasesPath + "/latest/download" }

func (p *releasePage) address(tag string) string {
	return p.site + releasesPath + "/download/" + url.QueryEscape(tag)
}

// run runs a script in the clone. $PAGE has a directory for each release.
func (p *releasePage) run(t *testing.T, script string) (string, error) {
	t.Helper()
	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	command := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
	command.Dir = filepath.Join(p.dir, "clone")
	command.Env = append(command.Environ(),
		"PATH="+filepath.Join(p.dir, "bin")+":"+os.Getenv("PATH"), "CHECKOUT="+checkout, "PAGE="+filepath.Join(p.dir, "page"),
		"GITHUB_SERVER_URL="+p.site, "GH_REPO=owner/kelp", "ARCHS="+runtime.GOARCH, "LEVEL=1",
	)
	out, err := command.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (p *releasePage) mustRun(t *testing.T, script string) string {
	t.Helper()
	out, err := p.run(t, script)
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// createKey follows the owner's page, which also adds the key to those that releases trust.
func (p *releasePage) createKey(t *testing.T, name string) {
	t.Helper()
	commands := scenario.Block(t, "internals/releasing.md", "key")
	p.mustRun(t, scenario.Placeholders{"~/kelp-signing.pem", "../" + name}.ReplaceIn(t, commands))
}

// publishScript tags a new commit, and runs what the release workflow runs.
func publishScript(tag, key string) string {
	return "export TAG=" + tag + ` SIGNING_KEY_PEM="$(<../` + key + `)"
git commit --quiet --all --allow-empty --message=release
git tag --force "$TAG"
scripts/publish
printf %s "$TAG" >../latest`
}
