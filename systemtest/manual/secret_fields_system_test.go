//go:build system

package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const (
	secretIBAN  = "DE02120300000000202051"
	unknownIBAN = "XX02500105170137075030"
	fakeBank    = `class bank:
    @staticmethod
    def transfer(iban, key):
        if iban.startswith("XX"):
            raise LookupError("no account " + iban)
        return "paid to " + iban
`
)

// secretProject is a node and a folder with the programs of the guide to secret fields.
type secretProject struct {
	*harness.Reader
	dir, newKey string
}

func newSecretProject(t *testing.T) secretProject {
	p := secretProject{Reader: harness.NewReader(t), dir: t.TempDir()}
	files := map[string]string{"services.py": fakeBank}
	for _, b := range harness.BlocksOf(t, "docs/secret-fields.md") {
		switch {
		case b.Language == "sh":
			p.newKey = b.Text + "; echo $FIELD_KEYS"
		case files["vault.py"] == "":
			files["vault.py"] = b.Text
		default:
			files["payroll.py"] += b.Text + "\n\n"
		}
	}
	for name, text := range files {
		must(t, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600))
	}
	tools, err := filepath.Abs("../../sdk/python/.venv/bin")
	must(t, err)
	p.Env = append(p.Env, "PATH="+tools+":"+filepath.Dir(p.Binary)+":"+os.Getenv("PATH"),
		"PYTHONPATH="+p.dir, "SHARED_FOLDER="+t.TempDir())
	return p
}

// python runs statements with the names of payroll.py and some keys, and returns their output.
func (p secretProject) python(keys, statements string) string {
	p.T.Helper()
	return p.Bash(fmt.Sprintf("FIELD_KEYS=%s python - <<'END'\nfrom payroll import *\n%s\nEND", keys, statements))
}

func (p secretProject) work(keys string) *harness.Process {
	script := "FIELD_KEYS=" + keys + " exec python -m fastqueue work payroll:app"
	return harness.StartProcess(p.T, "worker", "bash", p.Env, []string{"-c", script})
}

// TestSystemSecretFields runs the guide, and looks for the secret in all that an admin sees of the job.
func TestSystemSecretFields(t *testing.T) {
	t.Parallel()
	p := newSecretProject(t)
	key := p.Bash(p.newKey)
	p.work(key)
	if got := p.python(key, "print(pay_and_wait('ada', '"+secretIBAN+"'))"); got != "paid to "+secretIBAN {
		t.Errorf("the receipt is %q", got)
	}
	jobs := 0
	for job, err := range p.Client.Peek(t.Context(), "payroll.pay", client.Filter{State: client.Done}) {
		must(t, err)
		jobs++
		shown := p.Bash("fastqueue peek payroll.pay " + job.MessageID + " --output json")
		if !strings.Contains(shown, "ada") || !strings.Contains(shown, "transfer") || strings.Contains(shown, secretIBAN) {
			t.Errorf("an admin sees %s", shown)
		}
	}
	if jobs != 1 {
		t.Errorf("%d jobs are done, want 1", jobs)
	}
	if got := p.python(key, `print(count_lines.send(store(b"line\n" * 1_000_000)).result(timeout=30))`); got != "1000000" {
		t.Errorf("the large file has %s lines", got)
	}
}

// A job that was sealed with a key that the worker lacks succeeds after the next deploy.
func TestSystemSecretFieldsAfterAChangeOfKeys(t *testing.T) {
	t.Parallel()
	p := newSecretProject(t)
	oldKey, newKey := p.Bash(p.newKey), p.Bash(p.newKey)
	id := p.python(oldKey, "print(pay.send(Salary('ada', seal('"+secretIBAN+"'))).id)")
	tooEarly := p.work(newKey)
	tooEarly.Says("InvalidToken")
	tooEarly.MustSignal(syscall.SIGTERM)
	tooEarly.MustWait()
	p.work(newKey + "," + oldKey)
	if got := p.python(newKey, "print(unseal(pay.job(id='"+id+"').result(timeout=60)))"); got != "paid to "+secretIBAN {
		t.Errorf("the receipt is %q", got)
	}
}

// The bank's error names the account, but neither the job's failure nor the worker's log may.
func TestSystemSecretFieldsStayOutOfErrors(t *testing.T) {
	t.Parallel()
	p := newSecretProject(t)
	key := p.Bash(p.newKey)
	id := p.python(key, "print(pay.send(Salary('ada', seal('"+unknownIBAN+"'))).id)")
	worker := p.work(key)
	worker.Says("bank_failed")
	var shown string
	harness.Eventually(t, "the failure is stored", func() error {
		shown = p.Bash("fastqueue peek payroll.pay " + id + " --output json")
		if !strings.Contains(shown, "LookupError") {
			return fmt.Errorf("an admin sees %s", shown)
		}
		return nil
	})
	if strings.Contains(shown+worker.Output(), unknownIBAN) {
		t.Errorf("an admin sees %s, and the worker has logged %s", shown, worker.Output())
	}
}
