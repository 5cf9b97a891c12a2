//go:build long

package check

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

type repository struct {
	*testing.T
	dir string
}

func newRepository(t *testing.T) repository {
	t.Parallel()
	if exec.Command("bash", "-c", "hash git timeout && declare -A a").Run() != nil {
		t.Skip("these tests need Bash 4, git and timeout")
	}
	r := repository{t, t.TempDir()}
	scripts, _ := filepath.Glob("*.sh")
	for _, name := range append(scripts, "../check.sh", "../go.sh") {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		r.write(filepath.Join("scripts/check", name), string(text))
	}
	r.write("fsm/old.go", "package fsm")
	r.write("systemtest/relay/page_test.go", `open("docs/outbox.md")`)
	r.write("httpd/page_test.go", `open("docs/api.md")`)
	r.write("docs/README.md", "## Jobs\n- [A](guide.md)\n## Reference\n- [B](new.md)\n")
	r.ok("git init --initial-branch main && git add . && commit")
	return r
}

func (r repository) write(name, text string) {
	path := filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		r.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		r.Fatal(err)
	}
}

func (r repository) run(commands string) (string, error) {
	cmd := exec.Command("bash", "-ec", `unset "${!CHECK_@}" "${!GIT_@}"
		export GIT_CONFIG_GLOBAL=/dev/null
		check() { bash scripts/check.sh "$@"; }
		commit() { git -c user.name=test -c user.email=test@example.com commit -qm test; }
		`+commands)
	cmd.Dir = r.dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (r repository) ok(commands string) string {
	r.Helper()
	out, err := r.run(commands)
	if err != nil {
		r.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return out
}

func (r repository) fails(commands string, texts ...string) {
	r.Helper()
	out, err := r.run(commands)
	for _, text := range texts {
		if err == nil || !strings.Contains(out, text) {
			r.Errorf("%s: %v, want a failure with %q:\n%s", commands, err, text, out)
		}
	}
}

func (r repository) prints(commands string, texts ...string) {
	r.Helper()
	out := r.ok(commands)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			r.Errorf("%s does not print %q:\n%s", commands, text, out)
		}
	}
}

// selects checks the steps of "changed". A name after a minus sign must be missing.
func (r repository) selects(arguments, want string) {
	r.Helper()
	steps := strings.Fields(r.ok("check --list changed " + arguments))
	for word := range strings.FieldsSeq(want) {
		if step, missing := strings.CutPrefix(word, "-"); slices.Contains(steps, step) == missing {
			r.Errorf("the steps are %q, want %s", steps, word)
		}
	}
}

func TestChangedPathsSelectSteps(t *testing.T) {
	for paths, want := range map[string]string{
		"sdk/java/client/A.java":    "java java_slow system:java contract:java compatibility:java -contract -python",
		"sdk/python/a.py auth/a.go": "contract -contract:python libraries:python -fuzz:auth vet",
		"docs/outbox.md":            "links relay -contract",
		"docs/guide.md":             "links documents system manual -test",
		"docs/api.md":               "links test long -contract",
		"cmd/fastqueue/job/a.go":    "vet test system manual -contract -alone",
		"docs/new.md":               "links -test -manual -relay -vet -site",
		"cluster/transport/a.go":    "kubelet machines arm64",
		"deploy/helm/a.yaml":        "kubelet kubernetes -machines -arm64",
		"systemtest/machines/a.go":  "machines arm64 -kubelet -contract",
		"systemtest/sandbox/a.go":   "kubelet machines arm64",
		"scripts/site/tabs.py":      "site -release -contract",
	} {
		t.Run(paths, func(t *testing.T) {
			r := newRepository(t)
			for path := range strings.FieldsSeq(paths) {
				r.write(path, "new")
			}
			r.selects("", want)
		})
	}
}

func TestPathWithoutRuleRunsEverything(t *testing.T) {
	r := newRepository(t)
	r.write("new folder/a file", "new")
	if got, want := r.ok("check --list changed"), r.ok("check --list all"); got != want {
		t.Errorf("the steps are %s, want %s", got, want)
	}
}

func TestStateMachineNeedsQuickStepsAndModel(t *testing.T) {
	r := newRepository(t)
	r.write("fsm/a.go", "new")
	if got, want := r.ok("check --list changed"), r.ok("check --list quick model"); got != want {
		t.Errorf("the steps are %s, want %s", got, want)
	}
}

func TestRandomTestsHaveFullSizeAtNight(t *testing.T) {
	r := newRepository(t)
	r.replaceSteps(printedSystemTests + `eval "real_$(declare -f run_steps)"
		run_steps() { real_run_steps contract libraries; }`)
	r.prints("check slow", "-programs 100;", "-orders 200;")
	for _, command := range []string{"check nightly", "CHECK_FULL=1 check", "CHECK_SEED=7 check"} {
		if out := r.ok(command); strings.Contains(out, "-programs") || strings.Contains(out, "-orders") {
			t.Errorf("%s limits the tests:\n%s", command, out)
		}
	}
}

func TestSeededBreaksMustApply(t *testing.T) {
	r := newRepository(t)
	r.replaceSteps(`go() { :; }`)
	r.write("fsm/old.go", "package broken")
	r.ok("mkdir scripts/seeded_breaks && git diff fsm >scripts/seeded_breaks/a.patch")
	r.fails("check seeds", "a.patch does not apply")
	r.ok("git checkout fsm && check seeds")
}

func TestAirflowRunsOnlyAtNight(t *testing.T) {
	r := newRepository(t)
	r.write("systemtest/a_test.go", "//go:build system\nfunc TestSystemAirflow(t *testing.T) {}\n")
	r.replaceSteps(`step_sdk() { system_tests . "$own_step_names"; }`)
	r.fails("check sdk", "no system test matches")
	r.ok("[[ $(check --list nightly) == *airflow* && $(check --list all) != *airflow* ]]")
}

func TestTestsInSandboxesBelongToOneStep(t *testing.T) {
	r := newRepository(t)
	for _, name := range []string{"Arm64", "KubeletGuide", "MachinesFail", "SandboxEnds"} {
		r.write("systemtest/"+name+"_test.go", "//go:build system\nfunc TestSystem"+name+"(t *testing.T) {}\n")
	}
	r.replaceSteps(`for name in need need_history need_kubernetes; do eval "$name() { :; }"; done
		go() { echo "$*"; }
		step_sdk() { system_tests . "$own_step_names"; }`)
	r.fails("check sdk", "no system test matches")
	r.fails("check arm64", "-run ^(TestSystemArm64)$")
	r.fails("check kubelet", "-run ^(TestSystemKubeletGuide)$")
	r.fails("check machines", "-run ^(TestSystemMachinesFail|TestSystemSandboxEnds)$")
}

func TestMovedFileCountsInBothPlaces(t *testing.T) {
	r := newRepository(t)
	r.ok("git switch -c work && git mv fsm/old.go systemtest/relay && commit")
	r.selects("", "model relay")
	r.selects("HEAD~1", "model relay")
	r.fails("check changed HEAD", "nothing has changed")
}

func TestWrongArguments(t *testing.T) {
	r := newRepository(t)
	r.fails("check changed nowhere", `"nowhere" is no commit`)
	r.fails("check vat", `unknown step "vat"`)
	r.fails("check contract:rust", "the libraries are")
	r.fails("check vet:java", "takes no argument")
	r.fails("CHECK_STEPS=0 check vet", "CHECK_STEPS must be")
	r.fails("CHECK_SEED=0 check vet", "CHECK_SEED must be")
	r.fails("CHECK_FULL=yes check vet", "CHECK_FULL must be")
}

// replaceSteps adds functions after those of the scripts.
func (r repository) replaceSteps(functions string) {
	r.write("steps", "prepare() { :; }\n"+functions)
	r.ok("cat steps >>scripts/check/run.sh")
}

func TestFailedStepsHideNoOthers(t *testing.T) {
	r := newRepository(t)
	r.replaceSteps(`step_vet() { false; true; }
		step_test() { kill -KILL $BASHPID; }
		step_race() { echo done; }`)
	r.fails("CHECK_STEPS=1 check vet test race", "[race] done", "these steps failed: vet test\n")
	r.ok("check vet | grep -E 'vet FAILED after [0-9]+ s'")
}

func TestRunEndsWithTheFailedTests(t *testing.T) {
	r := newRepository(t)
	r.replaceSteps(`step_test() {
			printf -- '--- FAIL: TestA (0.00s)\n    a_test.go:1: why\nFAIL\nFAIL\tp/a\t1s\n'
			printf 'ok  \tp/%s\t1s\n' {1..50}
			false
		}
		step_race() { :; }`)
	r.fails("check test race >printed 2>&1 || { tail -n 5 printed; false; }", "--- FAIL: TestA", "a_test.go:1: why", "FAIL\tp/a")
}

// A step that mostly waits takes none of the two places.
func TestWaitingStepRunsInAddition(t *testing.T) {
	r := newRepository(t)
	r.replaceSteps(`step_python() {
			echo began
			timeout 60 bash -c 'until [[ $(grep -c began printed) == 3 ]]; do sleep 0.1; done'
		}
		step_typescript() { step_python; }
		step_java() { step_python; }`)
	r.ok("CHECK_STEPS=2 check python typescript java >printed")
}

func TestEitherContractFailsItsStep(t *testing.T) {
	r := newRepository(t)
	r.replaceSteps(`need_libraries() { :; }
		system_tests() { echo "ran $3"; [[ $3 != "systemtest/$BROKEN" ]]; }`)
	for _, broken := range []string{"producers", "contract"} {
		r.fails("BROKEN="+broken+" check contract", "ran systemtest/producers", "ran systemtest/contract")
	}
	r.ok("BROKEN=none check contract")
}

// Each step ends only when the output of both has appeared.
func TestStepsOverlapAndPrintImmediately(t *testing.T) {
	r := newRepository(t)
	r.replaceSteps(`step_python() {
			echo began
			timeout 60 bash -c 'until [[ $(grep -c began printed) == 2 ]]; do sleep 0.1; done'
		}
		step_java() { step_python; }`)
	r.ok("check python java >printed")
}

func TestSeedIsFixedUnlessANewOneIsWanted(t *testing.T) {
	r := newRepository(t)
	r.replaceSteps(`step_test() { printenv RAPID_SEED >>seeds; false; }`)
	r.ok("! check test; ! check test; ! CHECK_SEED=new check test; ! CHECK_SEED=new check test >printed")
	seeds := strings.Fields(r.ok("cat seeds"))
	if seeds[0] != "1" || seeds[1] != "1" || seeds[2] == "1" || seeds[2] == seeds[3] {
		t.Errorf("the seeds are %q, want 1 twice and two new ones", seeds)
	}
	r.ok("tail -n 1 printed | grep CHECK_SEED=" + seeds[3])
}

func TestReadmesTestCommandHasOnlyTheUsersSettings(t *testing.T) {
	r := newRepository(t)
	r.limitPrograms("")
	r.write("fake", "#!/bin/sh\necho \"[$GOFLAGS] [$CGO_ENABLED] go $*\" >&2\n")
	r.prints("GOFLAGS= CGO_ENABLED= PATH=$PWD/bin check test", "[] [] go test ./...")
	r.prints("GOFLAGS=-p=1 CGO_ENABLED=0 PATH=$PWD/bin check test", "[-p=1] [0] go test ./...")
}

func TestLongStepRunsOnlyTheTaggedTests(t *testing.T) {
	r := newRepository(t)
	r.fails("check long", `no file has the build tag "long"`)
	r.write("go.mod", "module example.com/m\n\ngo 1.27\n")
	const header = "package fsm\n\nimport \"testing\"\n\n"
	r.write("fsm/quick_test.go", header+`func TestQuick(t *testing.T) { t.Error() }`)
	r.write("fsm/slow_test.go", "//go:build long\n\n"+header+`func TestSlow(t *testing.T) { t.Error() }`)
	out, err := r.run("chmod +x scripts/go.sh && check long")
	if err == nil || !strings.Contains(out, "FAIL: TestSlow") || strings.Contains(out, "TestQuick") {
		t.Errorf("%v, want that only TestSlow runs and fails:\n%s", err, out)
	}
}

func TestGoRunsWithTheSettingsOfARelease(t *testing.T) {
	r := newRepository(t)
	for flags, want := range map[string]string{
		"":             "false [nomsgpack]",
		"-tags system": "false [system nomsgpack]",
		"-tags=a,b":    "false [a b nomsgpack]",
		"-race":        "true [nomsgpack]",
	} {
		got := r.ok("GOENV=off GOFLAGS= CGO_ENABLED=1 sh scripts/go.sh list " + flags +
			" -f '{{context.CgoEnabled}} {{context.BuildTags}}' errors")
		if strings.TrimSpace(got) != want {
			t.Errorf("with %q, the settings are %s, want %s", flags, got, want)
		}
	}
	r.ok("GOFLAGS=-race sh scripts/go.sh env CGO_ENABLED | grep 1")
}

// limitPrograms fills the folder "bin" with the basic programs of any Unix, which include neither
// git nor flock. Each fake program only adds its command line to the file "calls".
func (r repository) limitPrograms(fakes string) {
	r.write("fake", "#!/bin/sh\necho \"${0##*/} $*\" >>'"+r.dir+"/calls'\n")
	r.ok(`mkdir bin && chmod +x fake
		for name in awk bash dirname env grep ls mkdir mktemp rm sed sort tail tee touch tr; do
			ln -s "$(command -v $name)" bin
		done
		for name in go sudo apt-get micromamba ` + fakes + `; do ln -s ../fake bin/$name; done`)
}

func TestLibraryStepsRunInADownload(t *testing.T) {
	r := newRepository(t)
	r.limitPrograms("python3 ruff mypy node npm biome tsc javac mvn openssl")
	r.ok(`rm -rf .git && source scripts/check/libraries.sh && mkdir -p "${library_users[@]}"`)
	for _, library := range []string{"python", "typescript", "java"} {
		r.write("sdk/"+library+"/check.sh", "#!/bin/sh\necho tested\n")
		out := r.ok("chmod +x sdk/*/check.sh && PATH=$PWD/bin check " + library)
		if !strings.Contains(out, "["+library+"] tested") || strings.Contains(out, "not found") {
			t.Errorf("the step %s printed:\n%s", library, out)
		}
	}
	r.ok("! grep apt-get calls")
	for _, step := range []string{"compatibility", "gofmt", "changed"} {
		r.fails("PATH=$PWD/bin check "+step, "not a Git clone")
	}
}

func TestProgramsAreInstalledOnlyOnRequest(t *testing.T) {
	r := newRepository(t)
	r.limitPrograms("")
	r.replaceSteps(`step_sdk() { locked need javac:jdk mvn:maven; }`)
	const check = "XDG_CACHE_HOME=$PWD/cache PATH=$PWD/bin check "
	r.fails(check+"java", "missing: javac mvn", "CHECK_INSTALL=1")
	r.fails(check+"django", "missing: python3", "CHECK_INSTALL=1")
	r.ok("! grep -E 'sudo|apt-get|micromamba' calls")
	r.ok("CHECK_INSTALL=1 " + check + "sdk && grep 'apt-get install.* jdk maven' calls")
}

func TestOnlyStepsWithReleasesFetchTheHistory(t *testing.T) {
	r := newRepository(t)
	r.write("steps", "step_java() { :; }\n"+printedSystemTests)
	r.ok(`cat steps >>scripts/check/run.sh && git add . && commit
		git clone --depth 1 "file://$PWD" shallow && mv .git offline`)
	r.ok("cd shallow && check java")
	r.fails("cd shallow && check compatibility", "needs the released commits")
	r.ok("mv offline .git && cd shallow && check compatibility && git rev-parse HEAD~1")
}

// printedSystemTests lets the steps install nothing, and print which tests they would run.
const printedSystemTests = `
	for name in need need_libraries; do eval "$name() { :; }"; done
	system_tests() { echo "$* ${test_flags[*]};"; }
`
