package worker

import (
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestLinesOfProgress(t *testing.T) {
	var got []string
	long := "x" + strings.Repeat("ä", 5000)
	readProgress(strings.NewReader("a\r\n\n1%\r2%\n"+long+"\n\xff\nlast"), func(line string) error {
		got = append(got, line)
		return nil
	})
	if want := []string{"a", "1%", "2%", long[:client.MaxProgressBytes-1] + "?", "?", "last"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The file stays open, as it does if a command leaves a child in the background.
func TestResultIsCompleteAndBounded(t *testing.T) {
	for _, size := range []int{0, client.MaxResultBytes, 20 * client.MaxResultBytes} {
		o, file, err := newResultOutput()
		must(t, err)
		_, err = file.Write(make([]byte, size))
		must(t, err)
		result, err := o.result()
		if fits := size <= client.MaxResultBytes; fits != (err == nil) || fits && len(result) != size || o.text.Len() > client.MaxResultBytes+1 {
			t.Errorf("%d bytes of output: result of %d bytes, %d in memory, error %v", size, len(result), o.text.Len(), err)
		}
		must(t, file.Close())
	}
}
