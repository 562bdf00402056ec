package job

import "time"

// AbandonAfter is how long a job continues without a request. Then the leader is gone, and the next one starts the
// step again.
const AbandonAfter = time.Minute
