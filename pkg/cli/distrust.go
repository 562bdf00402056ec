package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/rotation"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

// restartTimeout limits how long the API can be unreachable while this server restarts.
const restartTimeout = 3 * time.Minute

// distrustOld ends the trust in the old CAs, service-account keys and sealing keys.
func distrustOld(c *cli.Context, cfg config.Config, documents *state.Store, client kubernetes.Interface, status rotationStatus) error {
	have, err := pki.ReadSharedKeys(cfg.Paths())
	if err != nil {
		return err
	}
	if _, err := have.DistrustOld(); err != nil {
		return err
	}
	names, err := machines.Names(c.Context, cfg, documents, client)
	if err != nil {
		return err
	}
	behind, err := rotation.Behind(c.Context, documents, names)
	if err != nil {
		return err
	}
	tokens, err := rotation.TokensRenewedAt(c.Context, documents)
	if err != nil {
		return err
	}
	if err := errors.Join(unready(behind, tokens, time.Now()), rotation.CheckPods(c.Context, documents, client)); err != nil {
		if !c.Bool("force") {
			return hint.Wrap(err, "try again afterwards, or use --force")
		}
		fmt.Fprintln(c.App.Writer, "warning:", err)
	}
	generation, err := rotation.Distrust(c.Context, cfg.Paths(), documents)
	if err != nil {
		return err
	}
	fmt.Fprintf(c.App.Writer, "created generation %d of the CAs, without the old ones; the servers restart one after another\n", generation)
	if c.Bool("no-wait") {
		return nil
	}
	return followRotation(c.Context, c.App.Writer, func(ctx context.Context) (s rotation.Status, err error) {
		err = poll.Until(ctx, restartTimeout, func(ctx context.Context) (err error) {
			s, err = status(ctx)
			return err
		})
		return s, err
	})
}

// unready returns an error that says what stops working if the old keys are distrusted now, or nil.
func unready(behind []string, tokens, now time.Time) error {
	var problems []error
	if len(behind) > 0 {
		problems = append(problems, fmt.Errorf("%s: no certificates of the new CAs yet; agents get them within ten minutes. An agent without them needs a token to join again, a server has to be removed and join again", strings.Join(behind, ", ")))
	}
	if now.Before(tokens) {
		problems = append(problems, fmt.Errorf("pods may have service-account tokens of the old key until %s; they cannot use the API until their kubelet replaces the token, or you restart them", tokens.Local().Format(time.TimeOnly)))
	}
	return errors.Join(problems...)
}
