//go:build system

package libraries

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemAirflow sets up Airflow with the commands of the guide. The cluster loses its leader while
// one task runs, and has none while the scheduler sends the next ones.
func TestSystemAirflow(t *testing.T) {
	t.Parallel()
	venv := os.Getenv("CHECK_AIRFLOW")
	if venv == "" {
		t.Fatal(`run this test with "scripts/check.sh airflow", which installs Airflow`)
	}
	database := harness.StartPostgres(t)
	r := openTerminal(t, startCluster(t, harness.Program(t), 3), venv, applicationsGuide)
	must(t, os.CopyFS(r.dir+"/dags", os.DirFS("testdata/airflow")))
	api := fixture.FreeAddress(t)
	// With a parallelism of 2, the scheduler sends one task itself, and several from forked processes.
	// The two timeouts are for a slow machine, and do not concern the broker.
	r.run(`export AIRFLOW_HOME=$PWD AIRFLOW__DATABASE__SQL_ALCHEMY_CONN=$1 AIRFLOW__API__BASE_URL=http://$2 \
		AIRFLOW__CORE__LOAD_EXAMPLES=False AIRFLOW__CORE__HOSTNAME_CALLABLE=socket.gethostname \
		AIRFLOW__API_AUTH__JWT_SECRET=$3 AIRFLOW__CELERY__WORKER_CONCURRENCY=2 AIRFLOW__CELERY__SYNC_PARALLELISM=2 \
		AIRFLOW__WORKERS__EXECUTION_API_TIMEOUT=240 AIRFLOW__CORE__DAGBAG_IMPORT_TIMEOUT=240 \
		AIRFLOW__METRICS__OTEL_ON=False AIRFLOW__METRICS__STATSD_ON=False AIRFLOW__TRACES__OTEL_ON=False \
		OTEL_SDK_DISABLED=true SCARF_ANALYTICS=false DO_NOT_TRACK=1`,
		"postgresql+psycopg://shop:"+harness.PostgresPassword+"@"+database.Address+"/postgres", api, strings.Repeat("secret", 12))
	r.run(r.block("pip install"))
	r.run(r.block("AIRFLOW__CELERY__BROKER_URL") + "\nunset FASTQUEUE_TOKEN")
	r.run("airflow db migrate && airflow dags reserialize")

	host, port, err := net.SplitHostPort(api)
	must(t, err)
	airflow := []*nodes.Process{r.background("airflow api-server", "--host", host, "--port", port, "--workers", "1")}
	for command := range strings.SplitSeq(r.block("airflow scheduler"), "\n") {
		airflow = append(airflow, r.background(command, "--skip-serve-logs")) // a log server would listen on all addresses
	}
	r.until("the API server responds", airflow, pageHas("http://"+api+"/execution/health", "healthy"))
	r.run("airflow dags trigger failover")

	connection := database.Connect()
	states := func(want string) func() error {
		return func() error {
			var got string
			must(t, connection.QueryRow(t.Context(), `SELECT (SELECT state FROM dag_run) || ': ' ||
				string_agg(coalesce(state, 'none'), ' ' ORDER BY priority_weight DESC) FROM task_instance`).Scan(&got))
			if strings.Contains(got, "failed") {
				return nodes.Permanent(fmt.Errorf("the states are %q", got))
			} else if got != want {
				return fmt.Errorf("the states are %q, want %q", got, want)
			}
			return nil
		}
	}
	r.until("a task runs in the middle of the DAG", airflow, states("running: success running none none none none"))
	leader, err := r.WaitLeader(t.Context())
	must(t, err)
	if leased := r.messages(t, "airflow.default", client.Filter{State: client.Leased}); len(leased) == 0 {
		t.Fatal("the running task has no lease in airflow.default")
	}
	follower := r.Others(leader)[0]
	must(t, follower.Pause()) // delays the election
	must(t, leader.Kill())
	r.write("killed", "")
	sending := states("running: success success queued queued queued none")
	r.until("the scheduler sends the next tasks", airflow, sending)
	nodes.Pause(t.Context(), 6*time.Second) // the outage lasts while the scheduler sends
	must(t, sending())
	must(t, follower.Resume())

	r.until("the DAG succeeds", airflow, states("success: success success success success success success"))
	runs := slices.Sorted(strings.FieldsSeq(harness.ReadText(t, r.dir+"/runs")))
	if want := []string{"after1", "after2", "after3", "during", "first", "last"}; !slices.Equal(runs, want) {
		t.Errorf("the runs are %q, want %q", runs, want)
	}
	r.until("the queue is empty", airflow, func() error {
		if left := r.messages(t, "airflow.default", client.Filter{}); len(left) > 0 {
			return fmt.Errorf("%d tasks are left, such as %+v", len(left), left[0])
		}
		return nil
	})
}
