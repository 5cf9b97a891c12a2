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
		text, strings.TrimSuffix(text, "\n"), text + " \t\n\n", windows,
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
	values["a\r\r\n\ufeffb\rc\n"], values["\ufffd\n"], values[""] = "1:a|2:b\rc|", "1:\ufffd|", ""
	failures := map[string]string{
		"a\ngr\xf6\xdfe\n":                                    "1:a|line 2 is not UTF-8",
		"\xfflat\n":                                           "line 1 is not UTF-8",
		asUTF16("a\nb\n", binary.LittleEndian):                "line 1 is not UTF-8",
		asUTF16("a\nb\n", binary.BigEndian):                   "line 1 is not UTF-8",
		"\xff\xfe\x00\x00a\x00\x00\x00":                       "line 1 is not UTF-8",
		asUTF16("\ufeffa\nbc", binary.BigEndian) + "\xd8\x3d": "1:a|line 2 is not UTF-8",
		asUTF16("\ufeffa\nbc", binary.BigEndian) + "\x00":     "1:a|line 2 is not UTF-8",
		"a\rb\r":                        "line 1 is ended by a carriage return",
		strings.Repeat("a\r", 99):       "line 1 is ended by a carriage return",
		"a\n" + strings.Repeat("x", 17): "1:a|line 2 is longer than 16",
		"a\n" + strings.Repeat("x", 99): "1:a|line 2 is longer than 16",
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

// A sender flushes its batch before each read, so small reads would make small requests.
func TestLinesReadsLargePieces(t *testing.T) {
	text := strings.Repeat("a\n", 10_000)
	for _, content := range []string{text, asUTF16(ByteOrderMark+text, binary.LittleEndian)} {
		r := strings.NewReader(content)
		for range Lines(r, 1<<20) {
			break
		}
		if r.Len() > 0 {
			t.Errorf("%d of %d bytes are left after the first read", r.Len(), len(content))
		}
	}
}

func saved(t *testing.T, name, content string) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSecret(t *testing.T) {
	expect(t, func(content string) (string, error) {
		text, err := ReadFile(saved(t, "key", content))
		if err != nil {
			return "", err
		}
		return Secret(text)
	}, allGive(" süß 7 ", append(savedForms(" süß 7 \n"), "\n\n süß 7 ", " süß 7 \r")...), map[string]string{
		"": "0 lines", "\r\n": "0 lines", "ada\nsecret\n": "2 lines",
		"s\xfc\xdf":                            "key: line 1 is not UTF-8",
		asUTF16("secret", binary.LittleEndian): "key: line 1 is not UTF-8 text: save it as UTF-8, and not as UTF-16",
		asUTF16("\ufeffsecret", binary.BigEndian) + "\xdc\x00": "key: line 1 is not UTF-8",
	})
}

func TestReadPEM(t *testing.T) {
	one := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: make([]byte, 100)}))
	const broken = "ca.pem has an incomplete or indented PEM block"
	forms := append(savedForms(one+one), one+ByteOrderMark+one, "# caf\xe9\n"+one+one, strings.ReplaceAll(one+one, "\n", "\n\n"),
		one+one+strings.ReplaceAll("\n"+one, "\n", "\n# "))
	expect(t, func(content string) (all string, _ error) {
		got, err := ReadPEM(saved(t, "ca.pem", content))
		for block, rest := pem.Decode(got); block != nil; block, rest = pem.Decode(rest) {
			all += string(pem.EncodeToMemory(block))
		}
		return all, err
	}, allGive(one+one, forms...), map[string]string{
		"": "ca.pem has no certificate", "\x30\x82\x01\x0a": "DER", asUTF16(one, binary.BigEndian): "ca.pem is binary (convert DER or PKCS #12 to PEM format with openssl), or not UTF-8",
		one[:80]: broken, one + one[:80]: broken, one + strings.TrimSpace(one) + one: broken,
		one + strings.ReplaceAll("\n"+one, "\n", "\n  "): broken,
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
