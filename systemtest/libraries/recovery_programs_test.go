//go:build system

package libraries

import (
	"os"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// recoveryLanguage says how the programs of three guides become one worker, together with the files
// in testdata/money and testdata/recovery.
type recoveryLanguage struct {
	shopLanguage
	main, extension  string
	checkout, digest []codeEdit
	eitherName       string // the name of the step for jobs from before and after renameCharge
}

var everyFiveMinutes = codeEdit{`15 2 \* \* \*`, "*/5 * * * *"}

var pythonRecovery = recoveryLanguage{
	shopLanguage: pythonShop, main: "main.py", extension: ".py",
	digest: []codeEdit{
		{`^`, "from services import mail\n"},
		{`print\(.*\)`, `mail("digest")`},
		{`(?s)digest\.send.*`, ""},
	},
	eitherName: `"pay" if job.has("pay") else "charge"`,
}

var typeScriptRecovery = recoveryLanguage{
	shopLanguage: typeScriptShop, main: "main.mjs", extension: ".mts",
	checkout: []codeEdit{{`"checkout", `, "$0{ visibilityTimeout: Number(process.env.LEASE) }, "}},
	digest: []codeEdit{
		{`const app`, "import { mail } from './services.mjs';\nexport $0"},
		{`console\.log\(".*"\)`, `mail("digest")`},
		{`(?s)await digest\.send.*`, ""},
	},
	eitherName: `job.has("pay") ? "pay" : "charge"`,
}

var goRecovery = recoveryLanguage{
	shopLanguage: goShop, main: "main.go", extension: ".go",
	digest: []codeEdit{
		{`^`, `package main
			import ("context"; "github.com/fastqueue/fastqueue/client"; "github.com/fastqueue/fastqueue/client/app")
			func newsApp() *app.App {`},
		{`fmt\.Println.*\s+return nil, nil`, `return nil, mail(ctx, "digest")`},
		{`(?s)digest\.Send.*`, "return news }"},
	},
	eitherName: `map[bool]string{true: "pay", false: "charge"}[d.Has("pay")]`,
}

// worker builds the worker, after more edits of the checkout.
func (l recoveryLanguage) worker(t *testing.T, deploy ...codeEdit) shopProgram {
	fromGuide := func(page string, edits ...codeEdit) string {
		code := codeIn(fixture.RepositoryFile(t, page), l.block)[0]
		return edited(t, code, edits...)
	}
	main, err := os.ReadFile("testdata/recovery/" + l.main)
	must(t, err)
	p := l.buildFiles(t, map[string]string{
		l.main:                 string(main),
		l.file:                 edited(t, fromGuide("docs/rollback.md", l.checkout...), deploy...),
		"embed" + l.extension:  fromGuide("docs/batch-handlers.md"),
		"digest" + l.extension: edited(t, fromGuide("docs/schedules.md", l.digest...), everyFiveMinutes),
	})
	if l.block == "python" { // the command "work" runs only one app, with its own options
		p.line = []string{p.line[0], l.main}
	}
	return p
}
