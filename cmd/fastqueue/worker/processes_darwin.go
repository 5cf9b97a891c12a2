package worker

import "golang.org/x/sys/unix"

func processIDs() (pids []int) {
	processes, _ := unix.SysctlKinfoProcSlice("kern.proc.all") // without the list, a signal still reaches the group of the shell
	for i := range processes {
		pids = append(pids, int(processes[i].Proc.P_pid))
	}
	return pids
}
