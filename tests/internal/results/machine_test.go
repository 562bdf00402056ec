package results

import "testing"

func TestKernelVersionHasNoLocalSuffix(t *testing.T) {
	for release, want := range map[string]string{"6.1.0-18-amd64\n": "6.1.0", "6.12.9+bpo": "6.12.9", "5.15.153.1-custom": "5.15.153", "": "unknown"} {
		if got := kernelVersion(release); got != want {
			t.Errorf("the version of %q is %q, want %q", release, got, want)
		}
	}
}
