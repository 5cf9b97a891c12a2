package worker

import (
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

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
		pipe, err := newOutputPipe(tee{o}, nil)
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
	pipe, err := newOutputPipe(tee{&text}, nil)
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
	})}, nil)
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

// daemonOf returns a copy of the pipe's file, as a process in the background would keep it.
func daemonOf(t *testing.T, pipe *outputPipe) *os.File {
	descriptor, err := syscall.Dup(int(pipe.file.Fd()))
	must(t, err)
	daemon := os.NewFile(uintptr(descriptor), "daemon")
	t.Cleanup(func() { daemon.Close() })
	return daemon
}

// With --keep-output, the job still waits for standard error when its result is complete.
func TestLateOutputOfDaemonIsNoPartOfTheResult(t *testing.T) {
	t.Parallel()
	r := &runner{c: &cobra.Command{}, result: true}
	r.c.SetOut(io.Discard)
	o, err := r.newCommandOutput(&client.Delivery{SystemAttributes: map[string]string{"KeepSeconds": "60"}})
	must(t, err)
	o.isRequired = true
	daemonOf(t, o.pipes[0])
	stdout := daemonOf(t, o.pipes[1])
	_, err = io.WriteString(o.stdout, "result")
	must(t, err)
	var daemon sync.WaitGroup
	daemon.Go(func() {
		<-o.pipes[1].complete
		_, err = stdout.WriteString("listening on port 80")
	})
	o.end(t.Context(), nil, false)
	daemon.Wait()
	must(t, err)
	if result, err := o.result.take(nil); result != "result" || err != nil {
		t.Errorf("the result is %q, with the error %v", result, err)
	}
}

// The job can reach its time limit while it waits for one pipe, when the other is already complete.
func TestDaemonCanPrintAfterTheEndOfItsJob(t *testing.T) {
	t.Parallel()
	printed := make(chan struct{})
	pipe, err := newOutputPipe(nil, tee{writerFunc(func() { close(printed) })})
	must(t, err)
	daemon := daemonOf(t, pipe)
	pipe.end(0)
	<-pipe.complete
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 50 { // select chooses at random
		pipe.await(ctx, nil)
	}
	time.Sleep(3 * lastOutput)
	_, err = daemon.WriteString("x") // a closed pipe would end a real daemon with SIGPIPE
	must(t, err)
	<-printed
}
