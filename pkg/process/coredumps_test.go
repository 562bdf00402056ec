package process

import (
	"os"
	"strings"
	"testing"
)

func TestCoreLimitOfTheUserWins(t *testing.T) {
	const unit = "[Service]\nLimitNPROC=infinity\nLimitCORE=infinity\nLimitMEMLOCK=infinity\n"
	const script = `for limit in "-n 1048576" "-p unlimited" "-c unlimited" "-l unlimited"; do` + "\n"
	current, err := os.ReadFile("../../packaging/kelp.service")
	if err != nil || !strings.Contains(string(current), "LimitCORE=0:infinity") {
		t.Fatalf("the unit does not limit core dumps: %v", err)
	}
	edited := strings.Replace(string(current), "0:infinity", "infinity", 1)
	for definition, want := range map[string]bool{
		unit:                                     true,
		unit + "#LimitCORE=infinity\n":           true,
		unit + "[Service]\nLimitCORE=infinity\n": false,
		script:                                   true,
		script + `rc_ulimit="-c unlimited"`:      false,
		edited:                                   false,
	} {
		if got := hasFormerCoreLimit(definition); got != want {
			t.Errorf("lowered: %t, with\n%s", got, definition)
		}
	}
}
