//go:build system

package compatibility

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

const goModule = "github.com/fastqueue/fastqueue/"

// borrowed are private helpers and wire formats from which the released tests build their fake
// nodes. No test is about them, so the tests get the declarations of their own release.
var borrowed = []string{
	"deleteMessage", "deleteResult", "errorBody", "peekRequest", "sleep", "streamProtocol",
}

// goTests finds the released tests of a Go package that use only public names.
//
// Most test files are inside their package, and mix such tests with tests of private names. Go
// compiles them together, so one renamed private field would stop them all. Therefore the
// declarations that need a private name, directly or through a helper, are omitted. All other
// declarations keep their text and their line numbers.
type goTests struct {
	importPath string
	positions  *token.FileSet
	info       types.Info
	files      map[string]*ast.File
	omitted    []ast.Decl
	// library has the declarations for which today's package stands in.
	library []ast.Decl
}

func loadGoTests(t *testing.T, commit, pkg string) *goTests {
	g := &goTests{importPath: goModule + pkg, positions: token.NewFileSet(), files: map[string]*ast.File{}}
	g.typeCheck(t, commit, pkg)
	for count := -1; count != len(g.omitted); {
		count = len(g.omitted)
		for name, file := range g.files {
			path := pkg + "/" + name
			listed := testsLeftOut(commit, path)
			for _, decl := range g.kept(file) {
				isListed := isFileLeftOut(commit, path) || slices.Contains(listed, functionName(decl))
				if isListed || slices.ContainsFunc(g.usedBy(decl), g.isUnavailable) {
					g.omitted = append(g.omitted, decl)
				}
			}
		}
	}
	var names []string
	for _, decl := range g.omitted {
		if name := functionName(decl); strings.HasPrefix(name, "Test") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	t.Logf("%d tests use private names or are in leftOut: %s", len(names), names)
	return g
}

// typeCheck resolves the names in the package and in its tests.
func (g *goTests) typeCheck(t *testing.T, commit, pkg string) {
	dir := filepath.Join(release.Source(t, commit), pkg)
	packages := map[string][]*ast.File{}
	list := []string{"list", "-trimpath", "-export", "-f", "{{.ImportPath}} {{.Export}}"}
	const allFiles = `{{join .GoFiles " "}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}`
	for name := range strings.FieldsSeq(output(t, dir, "go", "list", "-f", allFiles)) {
		file := get(parser.ParseFile(g.positions, filepath.Join(dir, name), nil, 0))(t)
		packages[file.Name.Name] = append(packages[file.Name.Name], file)
		g.files[name] = file
		for _, spec := range file.Imports {
			list = append(list, strings.Trim(spec.Path.Value, `"`))
		}
	}
	compiled := map[string]string{}
	for line := range strings.Lines(output(t, dir, "go", list...)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		compiled[path] = file
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) }
	config := types.Config{Importer: importer.ForCompiler(g.positions, "gc", open)}
	g.info.Uses = map[*ast.Ident]types.Object{}
	for name, files := range packages {
		checked := get(config.Check(name, g.positions, files, &g.info))(t)
		for _, file := range files {
			if !strings.HasSuffix(g.positions.File(file.Pos()).Name(), "_test.go") {
				g.omitLibrary(file, checked.Scope())
			}
		}
	}
}

// omitLibrary omits all of a source file but the borrowed declarations.
func (g *goTests) omitLibrary(file *ast.File, globals *types.Scope) {
	for _, decl := range file.Decls {
		isDeclared := func(name string) bool { return isIn(globals.Lookup(name), decl) }
		if !slices.ContainsFunc(borrowed, isDeclared) {
			g.library = append(g.library, decl)
			g.omitted = append(g.omitted, decl)
		}
	}
}

// isIn tells whether one of the declarations declares the object.
func isIn(object types.Object, decls ...ast.Decl) bool {
	return object != nil && slices.ContainsFunc(decls, func(decl ast.Decl) bool {
		return decl.Pos() <= object.Pos() && object.Pos() < decl.End()
	})
}

func functionName(decl ast.Decl) string {
	if function, ok := decl.(*ast.FuncDecl); ok {
		return function.Name.Name
	}
	return ""
}

func (g *goTests) kept(file *ast.File) []ast.Decl {
	isOmitted := func(decl ast.Decl) bool { return slices.Contains(g.omitted, decl) }
	return slices.DeleteFunc(slices.Clone(file.Decls), isOmitted)
}

func (g *goTests) usedBy(decl ast.Decl) (objects []types.Object) {
	for node := range ast.Preorder(decl) {
		if name, ok := node.(*ast.Ident); ok && g.info.Uses[name] != nil {
			objects = append(objects, g.info.Uses[name])
		}
	}
	return objects
}

// isUnavailable tells whether a name is private, or belongs to an omitted declaration.
func (g *goTests) isUnavailable(object types.Object) bool {
	if imported, ok := object.(*types.PkgName); ok {
		return strings.Contains(imported.Imported().Path(), "/internal/")
	}
	if isIn(object, g.library...) {
		return !object.Exported()
	}
	// A fake that has lost a method such as ServeHTTP no longer implements its interface.
	if named, ok := object.Type().(*types.Named); ok && !isIn(named.Obj(), g.library...) {
		for method := range named.Methods() {
			if method.Exported() && isIn(method, g.omitted...) {
				return true
			}
		}
	}
	return isIn(object, g.omitted...)
}

// publicPart returns a file without the omitted declarations, and with the imports that the
// rest needs outside the package.
func (g *goTests) publicPart(t *testing.T, name string) []byte {
	file := g.files[name]
	offsets := g.positions.File(file.Pos())
	text := []byte(readFile(t, offsets.Name()))
	erase := func(node ast.Node) {
		for i := offsets.Offset(node.Pos()); i < offsets.Offset(node.End()); i++ {
			if text[i] != '\n' {
				text[i] = ' '
			}
		}
	}
	var used []types.Object
	for _, decl := range file.Decls {
		if slices.Contains(g.omitted, decl) {
			erase(decl)
		} else {
			used = append(used, g.usedBy(decl)...)
		}
	}
	for _, decl := range file.Decls {
		if imports, ok := decl.(*ast.GenDecl); ok && imports.Tok == token.IMPORT {
			erase(imports)
		}
	}

	var imports []string
	for _, object := range used {
		if imported, ok := object.(*types.PkgName); ok {
			imports = append(imports, fmt.Sprintf("; import %s %q", object.Name(), imported.Imported().Path()))
		} else if isIn(object, g.library...) && object.Parent() == object.Pkg().Scope() {
			imports = append(imports, fmt.Sprintf("; import . %q", g.importPath))
		}
	}
	slices.Sort(imports)
	line := strings.Join(slices.Compact(imports), "")
	return slices.Insert(text, offsets.Offset(file.Name.End()), []byte(line)...)
}
