package rule

import (
	"hash/maphash"
	"maps"
	"math"
	"strconv"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// maxClients is the number of clients that a limit remembers. It needs about 8 MB for them.
const maxClients = 1 << 16

// limit counts the requests of each client.
type limit struct {
	*routing.RateLimit
	seed maphash.Seed // keys can be long headers

	mu      sync.Mutex
	buckets map[uint64]*rate.Limiter
	active  map[uint64]int
}

func (c *Compiler) rateLimit(from *routing.RateLimit) (step, error) {
	l := c.limits[from.Name]
	if l == nil {
		l = &limit{RateLimit: from, seed: maphash.MakeSeed(), buckets: map[uint64]*rate.Limiter{}, active: map[uint64]int{}}
		c.limits[from.Name] = l
	}
	exempt, err := table.ParseSources(from.Exempt)
	return func(x *exchange) bool {
		if exempt.Contains(x.r) {
			return true
		}
		key := maphash.String(l.seed, choose(l.Key == "", networkOf(x.r), x.expand(l.Key)))
		if l.Period == 0 {
			x.after = append(x.after, func() { l.count(key, -1) })
			return l.count(key, 1) <= l.Requests || x.reject(l.Status, routing.RateLimited)
		}
		if l.allow(key, time.Now()) {
			return true
		}
		x.w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(l.Period.Seconds()/float64(l.Requests)))))
		return x.reject(l.Status, routing.RateLimited)
	}, err
}

// count changes the number of concurrent requests of a client, and returns it.
func (l *limit) count(key uint64, change int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.active[key] += change; l.active[key] == 0 {
		delete(l.active, key)
	}
	return l.active[key]
}

func (l *limit) allow(key uint64, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	bucket := l.buckets[key]
	if bucket == nil {
		if len(l.buckets) >= maxClients {
			l.forget(now)
		}
		bucket = rate.NewLimiter(rate.Limit(float64(l.Requests)/l.Period.Seconds()), max(l.Burst, 1))
		l.buckets[key] = bucket
	}
	return bucket.AllowN(now, 1)
}

// forget removes the clients that have been idle, and random ones until half of the space is free.
func (l *limit) forget(now time.Time) {
	maps.DeleteFunc(l.buckets, func(_ uint64, b *rate.Limiter) bool { return b.TokensAt(now) >= float64(b.Burst()) })
	maps.DeleteFunc(l.buckets, func(uint64, *rate.Limiter) bool { return len(l.buckets) > maxClients/2 })
}
