package input

import (
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func asUTF16(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// savedForms returns a text as several editors save it.
func savedForms(text string) []string {
	windows := ByteOrderMark + strings.ReplaceAll(text, "\n", "\r\n")
	return []string{
		text, strings.TrimSuffix(text, "\n"), text + " \t\n\n", windows, strings.ReplaceAll(text, "\n", "\r"),
		asUTF16(windows, binary.LittleEndian), asUTF16(windows, binary.BigEndian),
	}
}

func allGive(want string, forms ...string) map[string]string {
	all := map[string]string{}
	for _, form := range forms {
		all[form] = want
	}
	return all
}

func joinedLines(r io.Reader) (string, error) {
	var all string
	for line, err := range Lines(r, 16) {
		if err != nil {
			return all, fmt.Errorf("%s%w", all, err)
		}
		all += fmt.Sprintf("%d:%s|", line.Number, line.Text)
	}
	return all, nil
}

func TestLines(t *testing.T) {
	values := allGive("1:größe 🙂|3: b |4:0123456789abcdef|", savedForms("größe 🙂\n  \n b \n0123456789abcdef\n")...)
	values["a\r\r\n\ufeffb\rc\n"], values["one\x00two\n"], values[""] = "1:a|2:b\rc|", "1:one\x00two|", ""
	failures := map[string]string{
		"a\ngr\xf6\xdfe\n":                                    "1:a|line 2 is not UTF-8",
		asUTF16("a\nb\n", binary.LittleEndian):                "line 1 is UTF-16",
		asUTF16("a\nb\n", binary.BigEndian):                   "line 1 is UTF-16",
		"\xff\xfe\x00\x00a\x00\x00\x00":                       "UTF-32",
		asUTF16("\ufeffa\nbc", binary.BigEndian) + "\xd8\x3d": "1:a|line 2 is UTF-16 text with an incomplete",
		"a\n" + strings.Repeat("x", 17):                       "1:a|line 2 is longer than 16",
		"a\n" + strings.Repeat("x", 99):                       "1:a|line 2 is longer than 16",
	}
	expect(t, func(text string) (string, error) { return joinedLines(strings.NewReader(text)) }, values, failures)
	expect(t, func(text string) (string, error) { return joinedLines(iotest.OneByteReader(strings.NewReader(text))) }, values, failures)
}

func TestLinesDropsTheLineAtWhichAStreamFails(t *testing.T) {
	broken := errors.New("broken")
	if got, err := joinedLines(io.MultiReader(strings.NewReader("a\nhalf"), iotest.ErrReader(broken))); got != "1:a|" || !errors.Is(err, broken) {
		t.Errorf("%q, %v", got, err)
	}
}

func TestLinesDoesNotWaitWithALine(t *testing.T) {
	for _, first := range []string{"a\n", asUTF16("\ufeffa\n", binary.LittleEndian)} {
		rest := strings.NewReader("more")
		next, stop := iter.Pull2(Lines(io.MultiReader(strings.NewReader(first), rest), 16))
		if line, err, _ := next(); line.Text != "a" || err != nil || rest.Len() != len("more") {
			t.Errorf("%q: %v, %v, with %d bytes left", first, line, err, rest.Len())
		}
		stop()
	}
}

func TestSecret(t *testing.T) {
	expect(t, Secret, allGive(" süß 7 ", append(savedForms(" süß 7 \n"), "\n\n süß 7 ")...), map[string]string{
		"": "0 lines", "\r\n": "0 lines", "ada\nsecret\n": "2 lines", "s\xfc\xdf": "not UTF-8", asUTF16("secret", binary.LittleEndian): "UTF-16",
	})
}

func TestReadPEM(t *testing.T) {
	one := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: make([]byte, 100)}))
	path := filepath.Join(t.TempDir(), "ca.pem")
	forms := append(savedForms(one+one), one+ByteOrderMark+one, strings.TrimSpace(one)+one, strings.ReplaceAll("\n"+one+one, "\n", "\n  "))
	expect(t, func(content string) (string, error) {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := ReadPEM(path)
		return string(got), err
	}, allGive(one+one, forms...), map[string]string{
		"": "ca.pem has no certificate", one[:80]: "ca.pem has no certificate", "\x30\x82\x01\x0a": "DER", asUTF16(one, binary.BigEndian): "ca.pem is UTF-16",
	})
}

func TestKeyPairNamesAnEncryptedKey(t *testing.T) {
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte{1}})
	for _, key := range []pem.Block{{Type: "ENCRYPTED PRIVATE KEY"}, {Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}}} {
		if _, err := KeyPair(certificate, pem.EncodeToMemory(&key)); err == nil || !strings.Contains(err.Error(), "passphrase") {
			t.Errorf("%s: %v", key.Type, err)
		}
	}
}
