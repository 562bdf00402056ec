package main

import "testing"

func TestReadsTheOutputOfWrk(t *testing.T) {
	t.Parallel()
	out := wrk(`Running 4s test @ http://10.42.0.7:80/
  Latency Distribution
     50%    3.13ms
     99%  900.00us
  36842 requests in 4.00s, 9.10MB read
Requests/sec:   9210.73
`)
	if out.throughput() != 9210.73 || out.p99() != 0.9 {
		t.Errorf("got %f requests per second and a p99 of %f ms", out.throughput(), out.p99())
	}
}
