package systemtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

const endOfBlock = "\n-- end of block --\n"

// TestGuidesWorkInOneShell types the commands of all guides into one shell, in the order of the README. So no guide may leave a
// variable or a queue that breaks a later one. The tests of the single pages run the workers.
func TestGuidesWorkInOneShell(t *testing.T) {
	dir, binary, address := t.TempDir(), plainBinary(t), freeAddress(t)
	repository, err := filepath.Abs("..")
	must(t, err)
	env := []string{"REPOSITORY=" + repository, "XDG_CONFIG_HOME=" + t.TempDir(), "PATH=" + filepath.Dir(binary) + ":" + os.Getenv("PATH")}
	ports := []string{"FASTQUEUE_HTTP_ADDR=" + address, "FASTQUEUE_CLUSTER_ADDR=" + freeAddress(t)}
	startProcess(t, "serve", "sh", append(ports, env...), []string{"-c", "cd " + dir + " && exec fastqueue serve"}).says("add a node")

	// A reader's node has the default address, which needs no variable.
	script := "export FASTQUEUE_URL=http://127.0.0.1:9080\n"
	blocks := guideBlocks(t)
	for _, b := range blocks {
		script += b.commands + "\nprintf %s '" + endOfBlock + "'\n"
	}
	cmd := exec.CommandContext(t.Context(), "bash", "-euc", strings.ReplaceAll(script, "127.0.0.1:9080", address))
	var stderr strings.Builder
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), env...), &stderr
	out, err := cmd.Output()
	printed := strings.Split(string(out), endOfBlock)
	if err != nil {
		failed := blocks[len(printed)-1]
		t.Fatalf("%s:\n%s\n%v\n%s", failed.page, failed.commands, err, tail(stderr.String(), 500))
	}
	// IDs count the messages of all guides.
	id := regexp.MustCompile(`(?m)00000000-[0-9a-f-]{27}|^\d+ +`)
	plain := func(text string) string {
		return changing.ReplaceAllString(id.ReplaceAllString(strings.TrimSpace(text), "ID "), "?")
	}
	for i, b := range blocks {
		if b.output != "" && plain(printed[i]) != plain(b.output) {
			t.Errorf("%s:\n%s\nprints\n%s\nthe page has\n%s", b.page, b.commands, printed[i], b.output)
		}
	}
}

// guideBlock has commands of a guide, and their output if the page shows it.
type guideBlock struct{ page, commands, output string }

// guideBlocks returns the commands of the first worker and of all pages that refer to its node.
func guideBlocks(t *testing.T) (blocks []guideBlock) {
	t.Helper()
	guides := 0
	for _, row := range regexp.MustCompile(`(?m)^\| \[(docs/\S+\.md)\]`).FindAllStringSubmatch(fixture.RepositoryFile(t, "README.md"), -1) {
		page, text := row[1], fixture.RepositoryFile(t, row[1])
		if page != "docs/workers.md" && !strings.Contains(text, "[your first worker](workers.md)") {
			continue
		}
		if !strings.Contains(text, "```sh\n") { // the guide of a library, whose own tests run its programs
			continue
		}
		guides++
		for _, b := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(text, -1) {
			switch language, code := b[1], b[2]; {
			case language == "text":
				blocks[len(blocks)-1].output = code
			case language == "go" && page == "docs/failed-jobs.md": // the later commands need its result
				program := filepath.Join(t.TempDir(), "main.go")
				must(t, os.WriteFile(program, []byte(code), 0o600))
				blocks = append(blocks, guideBlock{page: page, commands: "FASTQUEUE_API_KEY=$RETRY_KEY go -C \"$REPOSITORY\" run " + program})
			case language == "sh" && strings.Contains(code, "fastqueue ") && !strings.Contains(code, "--follow"):
				blocks = append(blocks, guideBlock{page: page, commands: withOwnIDs(page, code)})
			}
		}
	}
	if guides < 6 {
		t.Fatalf("found %d guides in the README, want at least 6", guides)
	}
	return blocks
}

// withOwnIDs does what docs/failed-jobs.md asks of a reader whose node has stored messages before: it replaces the IDs 1, 2 and 3.
func withOwnIDs(page, commands string) string {
	if page != "docs/failed-jobs.md" {
		return commands
	}
	if strings.Contains(commands, "queue create orders") {
		return commands + `before=$(fastqueue peek orders | awk '/order 17/ {print $1 - 1}')`
	}
	return regexp.MustCompile(`orders ([123])\b`).ReplaceAllString(commands, "orders $$((before + $1))")
}
