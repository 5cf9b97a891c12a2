package manifest

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
)

func read(content string) (*File, error) {
	return Read([]Source{{Name: "f", Content: []byte(content)}}, func(string, []string) string { return "" })
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	const plain = "queues:\n  - name: '007'\n    delay: 90\n    max_message_bytes: 2048\n    tags: {a: 'no'}\n"
	wide := "\xff\xfe"
	for _, c := range utf16.Encode([]rune(plain)) {
		wide += string([]byte{byte(c), byte(c >> 8)})
	}
	want := object{"name": "007", "delay": int64(90), "max_message_bytes": int64(2048), "tags": object{"a": "no"}}
	for name, content := range map[string]string{
		"plain":     plain,
		"Windows":   "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"),
		"UTF-16":    wide,
		"comments":  "# café\n" + plain + "    # end",
		"units":     "queues: [{name: 007, delay: 1m30s, max_message_bytes: 2KiB, tags: {a: no}}] # one line",
		"documents": "---\n# nothing\n---\nschedules: []\n---\n\ufeff" + plain + "...\n",
		"JSON":      "{\n\t\"queues\": [{\"name\": \"007\", \"delay\": 90, \"max_message_bytes\": 2048, \"tags\": {\"a\": \"no\"}}]\n}",
		"anchors":   "x-a: &a {delay: 1, tags: {a: no}}\nx-b: &b {<<: *a, max_message_bytes: 2048}\nqueues: [{delay: 90, <<: [*b], name: '007'}]",
	} {
		f, err := read(content)
		if err != nil || len(f.sections[queues]) != 1 {
			t.Errorf("%s: %v", name, err)
		} else if got := f.sections[queues][0].object; !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestErrorsNameTheirLineAndNoSecret(t *testing.T) {
	const (
		queue    = "queues:\n  - name: a\n"
		schedule = "schedules:\n  - name: s\n    queue: a\n"
		user     = "users:\n  - username: ada\n    can: []\n"
		key      = "api_keys:\n  - name: k\n    can: [backup]\n"
		issuer   = "issuers:\n  - name: i\n    url: https://issuer.example\n    audience: a\n"
		secret   = "Zm9vYmFyYmF6cXV4Zm9vYmFyYmF6cXV4Zm9vYmFyYmE"
	)
	bomb := "x-0: &a0 [x, x]\n"
	for i := 1; i < 80; i++ {
		bomb += fmt.Sprintf("x-%d: &a%[1]d [*a%d, *a%[2]d]\n", i, i-1)
	}
	for _, c := range [][2]string{
		{"# nothing\n", "f:1: the file is empty"},
		{"queue: []", `f:1: "queue" is not a section`},
		{"\nqueues:\n", "f:2: queues must be a list"},
		{"queues: [a]", "f:1: an entry of queues must have the form"},
		{queue + "    max_atempts: 5", `f:3: "max_atempts" is not a field of queues`},
		{queue + "    delay: 1\n    delay: 2", `f:4: "delay" is given twice, first in line 3`},
		{queue + "---\n" + queue, "f:5: the queue a is given twice, first at f:2"},
		{queue + "  - delay: 1", "f:3: name is missing"},
		{queue + "  - delay: 1\n    name: a b", "f:4: name must be"},
		{queue + "    delay:\n", "f:3: delay has no value"},
		{queue + "    delay: 1h", "f:3: delay: use 0 to 15m"},
		{queue + "    delay: 500ms", "f:3: delay: use whole seconds"},
		{queue + "    max_length: 99999999999999999999", "f:3: max_length: use 1 to"},
		{queue + "    retention: 5", "f:3: retention must be"},
		{queue + "    deduplicate_content: true", "f:3: "},
		{queue + "    tags: {a: \xe9}", "f:3: the line is not UTF-8"},
		{queue + "    delay: 1\n\tfifo: true\n", "f:4: this is not YAML"},
		{queue + "    delay: 1\n  - name: b\n   fifo: true\n  - name: c\n", "f:5: this is not YAML"},
		{queue + "    delay: {{ .delay }}", "f:3: a name must be text; replace placeholders"},
		{schedule + "    cron: */5 * * * *\n", "f:4: this is not YAML"},
		{schedule + "    message: {MessageBody: a}\n    cron: 61 * * * *", "f:5: cron must"},
		{schedule + "    cron: 0 0 * * *\n    message:\n      MessageBody: {a: 1}", "f:6: MessageBody must be a single value"},
		{schedule + "    cron: 0 0 * * *\n    message:\n      MessageBody: a\n      MessageGroupId: ''", "f:7: message.MessageGroupId must"},
		{"users:\n  - username: ada\n    can: [write a]", "f:3: can must be"},
		{"api_keys:\n  - name: k\n    can: [admin]", "f:3: can must have"},
		{user + "    password: " + secret, "f:4: \"password\" is not a field of users: keep secrets out"},
		{user + "    password: *" + secret, "f:4: this is not YAML"},
		{user + "    password_env: !" + secret + " x", "f:4: password_env has a YAML tag"},
		{user + "    password_env: $" + secret, "f:4: password_env must be the name of a variable"},
		{user + "    " + secret + ":", "f:4: this name is not a field"},
		{key + "    key: fqk_" + secret, "f:4: \"key\" is not a field"},
		{key + "    key_env: fqk_" + secret, "f:4: key_env: the value looks like an API key"},
		{key + "    expires_in_days: " + secret, "f:4: expires_in_days"},
		{key + "    key_env: A\n    key_file: b", "f:5: key_file and key_env exclude each other"},
		{issuer + "    rules: {claims: {sub: a}}", "f:5: rules must be a list"},
		{issuer + "    rules:\n      - {claims: {sub: a}, can: [admin]}\n      - {claims: {sub: a**}, can: [admin]}", "f:7: rules[1].claims must"},
		{issuer + "    rules:\n      - {claims: {sub: a}, can: [admin]}\n      - {claims: {sub: a}, can: [write a]}", "f:7: rules[1].can must"},
		{issuer + "    rules:\n      - {claims: {sub: a}}", "f:6: can is missing"},
		{issuer + "    rules: []\n    scopes: email", "f:6: scopes must be a list"},
		{issuer + "    rules: []\n    client_secret: " + secret, `f:6: "client_secret" is not a field of issuers: keep secrets out`},
		{"x-a: 1\nqueues: &a [*a]", "f:2: the aliases expand"},
		{bomb, "f:20: the aliases expand"},
		{strings.Repeat("[", 20_000), "f:1: this is not YAML"},
		{"queues: [" + strings.Repeat("1,", 1_000_000), "f:1: the file has more than 1000000 lines and entries"},
		{strings.Repeat("#", maxMiB<<20+1), "f:1: the file has more than 8 MiB"},
	} {
		if _, err := read(c[0]); err == nil || !strings.HasPrefix(err.Error(), c[1]) || strings.Contains(err.Error(), secret[:12]) {
			t.Errorf("%.200q: got %v, want %s", c[0], err, c[1])
		}
	}
}

func TestManyProblemsAreCut(t *testing.T) {
	_, err := read("queues:\n" + strings.Repeat("  - {name: a, typo: 1}\n", 100))
	if err == nil || strings.Count(err.Error(), "typo") != maxProblems || !strings.HasSuffix(err.Error(), "and more") {
		t.Errorf("got %v", err)
	}
}
