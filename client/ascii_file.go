package client

import (
	"fmt"
	"io"
	"os"
	"strings"
)

// maxFileBytes is far more than a key or a bundle of all public authorities needs.
const maxFileBytes = 16 << 20

// encoding removes what editors add to ASCII text in UTF-8 and UTF-16: byte-order marks and zero bytes.
var encoding = strings.NewReplacer("\ufeff", "", "\xff\xfe", "", "\xfe\xff", "", "\x00", "")

// readASCII returns the text of a file with a key or with certificates.
func readASCII(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(content) > maxFileBytes {
		return "", fmt.Errorf("%s has more than %d MiB: check that it is the right file", path, maxFileBytes>>20)
	}
	return encoding.Replace(string(content)), err
}
