package reload

import (
	"errors"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

// unusedVariables returns a problem for each variable that cannot have its effect. Root is the directory
// that contains /etc and /run. The problems contain no values, because these can be passwords.
func unusedVariables(root string, environ []string) error {
	var problems []error
	for _, name := range config.InvalidProxies(environ) {
		problems = append(problems, health.Problem{
			Code:   health.InputRejected,
			Object: name,
			Cause:  name + " is not a URL such as http://proxy.example:3128, so connections do not reach that proxy",
			Remedy: "correct it in " + config.EnvironmentFile + ", and restart kelp; in a password, write #, /, ? and % as %23, %2F, %3F and %25",
		})
	}
	for _, p := range LostLines(root) {
		problems = append(problems, p)
	}
	return errors.Join(problems...)
}
