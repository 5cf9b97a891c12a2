package manual

import (
	"log"
	"os"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestMain turns on strict mode, which all examples inherit.
func TestMain(m *testing.M) {
	for name, value := range map[string]string{"FASTQUEUE_STRICT": "1", "FASTQUEUE_SILENCE": ""} {
		if err := os.Setenv(name, value); err != nil {
			log.Fatal(err)
		}
	}
	harness.Main(m)
}

var must = harness.Must
