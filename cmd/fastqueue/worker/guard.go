package worker

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
)

// guardScript kills the process groups of running jobs when the worker dies. It reads "+ PGID" when a job starts and "- PGID" when
// it ends. The end of its input means that the worker has exited, also after SIGKILL. pkill reaches the other groups of a
// job's session. A container may lack pkill, but there all processes end with the worker.
const guardScript = `trap '' HUP INT QUIT TERM
groups=' '
while read -r change group; do
  case $change in
    +) groups="$groups$group " ;;
    -) groups="${groups%% $group *} ${groups#* $group }" ;;
  esac
done
[ "$groups" = ' ' ] && exit
for group in $groups; do pkill -TERM -s "$group" || kill -s TERM -- "-$group"; done
sleep 1
for group in $groups; do pkill -KILL -s "$group"; kill -s KILL -- "-$group"; done`

// guard is a process that ends the running jobs if the worker dies. The kernel can signal only the direct children of a process that
// dies. The zero value is ready, and starts its process with the first job.
type guard struct {
	mu     sync.Mutex
	groups map[int]bool
	cmd    *exec.Cmd // nil: not running
	input  io.WriteCloser
}

// add makes a process group end with the worker.
func (g *guard) add(group int) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.groups == nil {
		g.groups = map[int]bool{}
	}
	g.groups[group] = true
	return g.tell('+', group)
}

// remove forgets a process group, whose number the kernel can use again.
func (g *guard) remove(group int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if delete(g.groups, group); g.cmd != nil {
		_ = g.tell('-', group) // the next job reports it
	}
}

// tell passes on a change. If the process is missing, it starts one that knows all groups. The caller holds mu.
func (g *guard) tell(change rune, group int) error {
	if g.cmd != nil {
		if _, err := fmt.Fprintf(g.input, "%c %d\n", change, group); err == nil {
			return nil
		}
		g.end()
	}
	cmd := exec.Command("sh", "-c", guardScript, "job-guard")
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a signal to the worker's group must not reach it
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("start the guard of the jobs: %w", err)
	}
	g.cmd, g.input = cmd, input
	for group := range g.groups {
		if _, err := fmt.Fprintf(input, "+ %d\n", group); err != nil {
			g.end()
			return fmt.Errorf("guard of the jobs: %w", err)
		}
	}
	return nil
}

// close ends the guard, and the groups that it still has.
func (g *guard) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cmd != nil {
		g.end()
	}
}

func (g *guard) end() {
	g.input.Close()
	_ = g.cmd.Wait() // its last kill usually finds no process
	g.cmd = nil
}
