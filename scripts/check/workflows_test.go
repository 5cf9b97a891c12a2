package check

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
)

// firstWithNode24 has the first major version of each action that runs on Node 24. GitHub has retired Node 20.
var firstWithNode24 = map[string]int{
	"actions/checkout": 5, "actions/setup-go": 6, "actions/setup-java": 5, "actions/setup-node": 5, "actions/setup-python": 6,
	"actions/upload-artifact": 6, "actions/download-artifact": 7, "mamba-org/setup-micromamba": 3,
}

func TestWorkflowsUseNoRetiredRuntime(t *testing.T) {
	files, _ := filepath.Glob("../../.github/workflows/*.yaml")
	if len(files) == 0 {
		t.Fatal("there are no workflows")
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, use := range regexp.MustCompile(`uses: (\S+)@v(\d+)`).FindAllStringSubmatch(string(text), -1) {
			first, isKnown := firstWithNode24[use[1]]
			if major, _ := strconv.Atoi(use[2]); !isKnown || major < first {
				t.Errorf("%s has %q: use a version for Node 24, and list the action in this test", file, use[0])
			}
		}
	}
}
