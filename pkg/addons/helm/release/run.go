package release

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"helm.sh/helm/v4/pkg/action"
	helmchart "helm.sh/helm/v4/pkg/chart"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/kube"
	helmrelease "helm.sh/helm/v4/pkg/release"
	"helm.sh/helm/v4/pkg/release/common"
	v1 "helm.sh/helm/v4/pkg/release/v1"
	"helm.sh/helm/v4/pkg/storage/driver"
)

// maxHistory is how many revisions of a release are stored, as in helm upgrade.
const maxHistory = 10

// interruptedDescription is the description of a revision that kelp has recovered.
const interruptedDescription = "interrupted, because kelp stopped"

// run does what was requested.
func (r Request) run(ctx context.Context) (Response, error) {
	r.Timeout = cmp.Or(r.Timeout, DefaultTimeout)
	c, err := connect(r.Kubeconfig, r.Namespace)
	if err != nil {
		return Response{}, err
	}
	history, err := revisions(c.helm, r.Name)
	if err != nil {
		return Response{}, err
	}
	if r.Uninstall {
		if err := c.followRemovedKinds(history); err != nil {
			return Response{}, err
		}
	}
	objects := objectsOf(c.helm.KubeClient, history)
	if r.Uninstall {
		if err := r.uninstall(c.helm); err != nil {
			return Response{}, err
		}
		return Response{}, r.deleteLeftovers(ctx, c.metadata, Union(r.Objects, objects))
	}
	var response Response
	if err = r.renameManagers(ctx, c.metadata, objects); err == nil && !r.Inspect {
		r.Chart.services = &services{client: c.kube, namespace: r.Chart.Namespace, domain: r.Chart.ClusterDomain}
		response, err = r.apply(ctx, c, history)
		history, listErr := revisions(c.helm, r.Name)
		objects, err = Union(objects, objectsOf(c.helm.KubeClient, history)), errors.Join(err, listErr)
	}
	response.Objects = slices.DeleteFunc(objects, func(o Object) bool { return o.Namespace == r.Namespace })
	return response, err
}

func revisionOf(rel *v1.Release) revision {
	interrupted := rel.Info.Status == common.StatusFailed && rel.Info.Description == interruptedDescription
	return revision{status: rel.Info.Status, action: ActionOf(rel.Version, rel.Labels), interrupted: interrupted}
}

// apply installs or upgrades the release.
func (r Request) apply(ctx context.Context, c *cluster, history []*v1.Release) (Response, error) {
	cfg := c.helm
	loaded, err := r.load(ctx)
	if err == nil {
		err = CheckNotRestoring(ctx, c.kube, r.Namespace) // it can have begun during the download
	}
	if err != nil {
		return Response{}, err
	}
	values, err := merge(r.Values, r.Set)
	if err != nil {
		return Response{}, err
	}
	if err := c.followRemovedKinds(history); err != nil {
		return Response{}, err
	}
	var past []revision
	how := Installed
	for _, rel := range history {
		past = append(past, revisionOf(rel))
	}
	if r.TakeOwnership || slices.ContainsFunc(past, func(p revision) bool { return p.action == Adopted }) {
		how = Adopted
	}
	var done helmrelease.Releaser
	for _, next := range plan(past, r.Reinstall && how != Adopted) {
		switch next {
		case recoverRelease:
			last := history[len(history)-1]
			last.SetStatus(common.StatusFailed, interruptedDescription)
			err = cfg.Releases.Update(last)
		case uninstall:
			err = r.uninstall(cfg)
		case install:
			done, err = r.install(ctx, cfg, loaded, values, how)
		case upgrade:
			done, err = r.upgrade(ctx, cfg, loaded, values, history[len(history)-1])
		}
		if err != nil {
			return Response{}, fmt.Errorf("%s: %w", next, err)
		}
	}
	rel, ok := done.(*v1.Release)
	if !ok {
		return Response{}, fmt.Errorf("unexpected type of release %T", done)
	}
	return Response{Revision: rel.Version, Version: loaded.Metadata.Version, AppVersion: loaded.Metadata.AppVersion}, nil
}

// load downloads the chart, if necessary, and checks it.
func (r Request) load(ctx context.Context) (*chart.Chart, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	loaded, err := r.Chart.load(ctx)
	if err != nil {
		return nil, err
	}
	if loaded.Metadata.Type == "library" {
		return nil, fmt.Errorf("%s is a library chart, which only other charts can use", loaded.Name())
	}
	about, err := helmchart.NewAccessor(loaded)
	if err != nil {
		return nil, err
	}
	return loaded, action.CheckDependencies(loaded, about.MetaDependencies())
}

// revisions returns all stored revisions of a release, the oldest first.
func revisions(cfg *action.Configuration, name string) ([]*v1.Release, error) {
	found, err := cfg.Releases.History(name)
	if err != nil && !errors.Is(err, driver.ErrReleaseNotFound) {
		return nil, fmt.Errorf("list revisions: %w", err)
	}
	var list []*v1.Release
	for _, f := range found {
		if rel, ok := f.(*v1.Release); ok {
			list = append(list, rel)
		}
	}
	slices.SortFunc(list, func(a, b *v1.Release) int { return cmp.Compare(a.Version, b.Version) })
	return list, nil
}

func (r Request) install(ctx context.Context, cfg *action.Configuration, c *chart.Chart, values map[string]any, how Action) (helmrelease.Releaser, error) {
	i := action.NewInstall(cfg)
	i.ReleaseName, i.Namespace, i.CreateNamespace = r.Name, r.Namespace, r.CreateNamespace
	i.Timeout, i.WaitStrategy = r.Timeout, kube.HookOnlyStrategy
	i.ServerSideApply = r.ServerSide != "false"
	i.ForceConflicts = i.ServerSideApply && !r.KeepConflicts
	i.TakeOwnership = r.TakeOwnership
	i.DisableOpenAPIValidation = true // the API server checks the fields
	i.Replace = true                  // a failed installation is repeated over its objects
	i.Labels = map[string]string{InputsLabel: r.Inputs, ActionLabel: string(how)}
	return i.RunWithContext(ctx, c, values)
}

func (r Request) upgrade(ctx context.Context, cfg *action.Configuration, c *chart.Chart, values map[string]any, last *v1.Release) (helmrelease.Releaser, error) {
	u := action.NewUpgrade(cfg)
	u.Namespace, u.MaxHistory = r.Namespace, maxHistory
	u.Timeout, u.WaitStrategy = r.Timeout, kube.HookOnlyStrategy
	// Conflicts can be ignored only with server-side apply. By default, a release keeps its method.
	serverSide := r.ServerSide == "true" || r.ServerSide != "false" && last.ApplyMethod == string(v1.ApplyMethodServerSideApply)
	u.ServerSideApply = fmt.Sprint(serverSide)
	u.ForceConflicts = serverSide && !r.KeepConflicts
	u.TakeOwnership = r.TakeOwnership
	u.DisableOpenAPIValidation = true
	u.ResetValues = true // or a release without values would keep the previous ones
	u.Labels = map[string]string{InputsLabel: r.Inputs, ActionLabel: string(Upgraded)}
	return u.RunWithContext(ctx, r.Name, c, values)
}

// uninstall deletes the release and waits until its objects are gone: others with the same names may
// be created next.
func (r Request) uninstall(cfg *action.Configuration) error {
	u := action.NewUninstall(cfg)
	u.IgnoreNotFound, u.WaitStrategy = true, kube.StatusWatcherStrategy
	u.Timeout = max(r.Timeout, time.Second)
	_, err := u.Run(r.Name)
	return err
}
