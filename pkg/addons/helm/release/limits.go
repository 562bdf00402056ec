package release

import (
	"time"

	"github.com/kelp-project/kelp/pkg/internal/child"
)

// Limits are those of an operation. The largest public charts and repository indexes need a tenth of
// them.
var Limits = child.Limits{CPU: 3 * time.Minute, Memory: 2 << 30}
