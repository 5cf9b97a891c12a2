package worker

import (
	"bytes"
	"context"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/client"
)

func TestLinesOfProgress(t *testing.T) {
	var got []string
	long := "x" + strings.Repeat("ä", 5000) + "newest"
	readProgress(strings.NewReader("a\r\n\n1%\r2%\n\xff\n"+long+"\nlast"), func(line string) error {
		got = append(got, line)
		return nil
	})
	if len(got) != 6 || !slices.Equal(slices.Delete(slices.Clone(got), 4, 5), []string{"a", "1%", "2%", "?", "last"}) {
		t.Fatalf("got %q", got)
	}
	if end := got[4]; !strings.HasSuffix(end, long[len(long)-client.MaxProgressBytes:]) || len(end) > 3*client.MaxProgressBytes || !utf8.ValidString(end) {
		t.Errorf("the long line has become %q", end)
	}
}

// The file stays open, as it does if a command leaves a child in the background.
func TestResultIsCompleteAndBounded(t *testing.T) {
	for _, size := range []int{0, client.MaxResultBytes, 20 * client.MaxResultBytes} {
		var printed bytes.Buffer
		o := &resultOutput{otherwise: &printed}
		pipe, err := newOutputPipe(tee{o})
		must(t, err)
		child, err := syscall.Dup(int(pipe.file.Fd()))
		must(t, err)
		_, err = pipe.file.Write(make([]byte, size))
		must(t, err)
		pipe.end(lastOutput)
		<-pipe.complete
		result, err := o.take(nil)
		fits := size <= client.MaxResultBytes
		if fits != (err == nil) || fits && len(result) != size || len(result)+printed.Len() != size || cap(o.text) > 2*client.MaxResultBytes {
			t.Errorf("%d bytes of output: result of %d bytes, %d printed, %d in memory, error %v", size, len(result), printed.Len(), cap(o.text), err)
		}
		must(t, syscall.Close(child))
	}
}

func TestTwoStreamsDoNotSplitACharacter(t *testing.T) {
	var job strings.Builder
	first, second := &wholeCharacters{to: &job}, &wholeCharacters{to: &job}
	for _, b := range []byte("ä€😀\xff") {
		_, _ = tee{first, second}.Write([]byte{b})
	}
	if want := "ää€€😀😀\xff\xff"; job.String() != want {
		t.Errorf("the job gets %q, want %q", job.String(), want)
	}
}

// A filter that adds timestamps gets the last lines only when the command exits.
func TestOutputOfSlowFilterIsComplete(t *testing.T) {
	var text strings.Builder
	pipe, err := newOutputPipe(tee{&text})
	must(t, err)
	filter := exec.Command("sh", "-c", "for line in 1 2 3 4 5 6 7 8; do echo $line; sleep 0.05; done")
	filter.Stdout = pipe.file
	must(t, filter.Start())
	pipe.end(lateOutput)
	<-pipe.complete
	got := text.String()
	must(t, filter.Wait())
	if got != "1\n2\n3\n4\n5\n6\n7\n8\n" {
		t.Errorf("the job gets %q", got)
	}
}

// At its time limit, a job has two seconds to return. After that, a command that has succeeded would run again.
func TestDaemonThatKeepsPrintingDoesNotHoldAnEndedJob(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	lines := 0
	pipe, err := newOutputPipe(tee{writerFunc(func() {
		if lines++; lines == 3 {
			cancel()
		}
	})})
	must(t, err)
	daemon := exec.Command("sh", "-c", "while echo line; do sleep 0.05; done")
	daemon.Stdout = pipe.file
	must(t, daemon.Start())
	defer func() { _, _ = daemon.Process.Kill(), daemon.Wait() }()
	pipe.end(time.Hour)
	pipe.await(ctx, nil) // without the context, it would take that hour
}

type writerFunc func()

func (f writerFunc) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}
