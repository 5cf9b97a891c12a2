package worker

import (
	"os"
	"strconv"
)

func processIDs() (pids []int) {
	entries, _ := os.ReadDir("/proc") // without the list, a signal still reaches the group of the shell
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}
