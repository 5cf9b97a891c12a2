//go:build system

package relay

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

func transactionsInJava(t *testing.T, databaseURL string) error {
	const script = `classes=$(../../sdk/java/check.sh classpath compile)
		exec java -XX:TieredStopAtLevel=1 -cp "$classes" testdata/spring/Transactions.java`
	cmd := exec.CommandContext(t.Context(), "bash", "-euc", script)
	cmd.Env = append(os.Environ(), "DATABASE_URL="+databaseURL)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}
