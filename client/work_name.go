package client

import (
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxReleaseBytes is the length of a full Git hash.
const maxReleaseBytes = 40

// workerName names this process for operators, such as "payments-1/4711@v1.2.3".
func workerName() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return nameOfProcess(host, os.Getpid(), os.Getenv("FASTQUEUE_RELEASE"))
}

// nameOfProcess returns a name that nodes accept, whatever the host and the release contain.
func nameOfProcess(host string, pid int, release string) string {
	release = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == utf8.RuneError {
			return -1
		}
		return r
	}, release)
	suffix := "/" + strconv.Itoa(pid)
	if release = strings.TrimSpace(release); release != "" {
		// The end of a name, such as the tag of an image, tells releases apart.
		suffix += "@" + strings.ToValidUTF8(release[max(0, len(release)-maxReleaseBytes):], "")
	}
	return firstBytes(host, MaxWorkerBytes-len(suffix)) + suffix
}

// firstBytes cuts a text between two characters.
func firstBytes(text string, most int) string {
	return strings.ToValidUTF8(text[:min(len(text), most)], "")
}
