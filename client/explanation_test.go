package client_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// An editor shows the comment of a field on hover.
func TestEachOptionIsExplained(t *testing.T) {
	isInput := regexp.MustCompile(`^(Config|Message|FollowUp|Filter|[A-Z]\w*(Options|Settings|Update|Filter))$`)
	var seen []string
	for _, path := range checked(filepath.Glob("*.go")) {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		for node := range ast.Preorder(checked(parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments))) {
			spec, ok := node.(*ast.TypeSpec)
			if !ok || !isInput.MatchString(spec.Name.Name) {
				continue
			}
			seen = append(seen, spec.Name.Name)
			for _, field := range spec.Type.(*ast.StructType).Fields.List {
				switch comment := field.Doc.Text() + field.Comment.Text(); {
				case comment == "":
					t.Errorf("%s.%s has no comment with its meaning", spec.Name, field.Names)
				case spec.Name.Name == "QueueSettings" && !strings.Contains(comment, "Default:"):
					t.Errorf(`the comment of %s.%s lacks "Default:"`, spec.Name, field.Names)
				}
			}
		}
	}
	if !slices.Contains(seen, "QueueSettings") {
		t.Errorf("QueueSettings is not among the types that were checked: %v", seen)
	}
}

func TestReadmeShowsTheExample(t *testing.T) {
	_, code, _ := strings.Cut(string(checked(os.ReadFile("README.md"))), "```go\n")
	code, _, _ = strings.Cut(code, "```")
	example := strings.ReplaceAll(string(checked(os.ReadFile("example_test.go"))), "\n\t", "\n")
	if code == "" || !strings.Contains(example, code) {
		t.Errorf("example_test.go does not have the code of README.md:\n%s", code)
	}
}
