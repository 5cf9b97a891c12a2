package httpd

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/swaggest/swgui/v5/static"
	"go.yaml.in/yaml/v4"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/internal/input"
)

// openAPIText is the API document. Tests compare it with the handlers.
//
//go:embed openapi.yaml
var openAPIText []byte

// openAPI returns the document in JSON, which every tool reads.
var openAPI = sync.OnceValues(func() (page, error) {
	documents, wrong := input.YAML(openAPIText, 8)
	if wrong != nil {
		return page{}, fmt.Errorf("openapi.yaml: %w", wrong)
	}
	text, err := json.Marshal(documents[0], json.WithMarshalers(json.MarshalToFunc(encodeNode)))
	if err != nil {
		return page{}, fmt.Errorf("convert openapi.yaml: %w", err)
	}
	return page{contentType: "application/json", body: append(text, '\n')}, nil
})

// encodeNode writes YAML as JSON. A Go map would lose the order in which the page shows paths and fields.
func encodeNode(e *jsontext.Encoder, n *yaml.Node) error {
	switch n.Kind {
	case yaml.SequenceNode:
		return json.MarshalEncode(e, n.Content)
	case yaml.MappingNode:
		err := e.WriteToken(jsontext.BeginObject)
		for key, value := range input.Pairs(n) {
			err = errors.Join(err, e.WriteToken(jsontext.String(key.Value)), encodeNode(e, value))
		}
		return errors.Join(err, e.WriteToken(jsontext.EndObject))
	}
	var value any
	return errors.Join(n.Load(&value), json.MarshalEncode(e, &value))
}

func (s *Server) showOpenAPI(context.Context, *api.Request) (any, error) { return openAPI() }

const (
	docsPage = `<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>FastQueue API</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="docs/swagger-ui.css">
</head>
<body>
<div id="api"></div>
<script src="docs/swagger-ui-bundle.js"></script>
<script>` + docsScript + `</script>
</body>
</html>
`
	docsScript = `SwaggerUIBundle({url: "openapi.json", dom_id: "#api", deepLinking: true, tryItOutEnabled: true, defaultModelsExpandDepth: -1})`
)

// showDocs shows the API document with Swagger UI. The page loads only files of this node.
func (s *Server) showDocs(context.Context, *api.Request) (any, error) {
	script := sha256.Sum256([]byte(docsScript))
	policy := "default-src 'none'; script-src 'self' 'sha256-" + base64.StdEncoding.EncodeToString(script[:]) + "'; style-src 'self'; " +
		"img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	return page{contentType: "text/html; charset=utf-8", policy: policy, body: []byte(docsPage)}, nil
}

// docsFiles are the files of Swagger UI that the page needs, with their content types.
var docsFiles = map[string]string{
	"swagger-ui.css":       "text/css; charset=utf-8",
	"swagger-ui-bundle.js": "text/javascript; charset=utf-8",
}

func (s *Server) showDocsFile(_ context.Context, r *api.Request) (any, error) {
	name := r.Param("file")
	contentType, ok := docsFiles[name]
	if !ok {
		return nil, &errcode.Error{Code: apierror.CodeNotFound}
	}
	zipped, err := static.FS.ReadFile(name + ".gz")
	if err != nil {
		return nil, fmt.Errorf("swagger UI: %w", err)
	}
	p := page{contentType: contentType, caching: "max-age=3600", own: true}
	if acceptsGzip(r.HTTP.Header) {
		p.encoding, p.body = "gzip", zipped
		return p, nil
	}
	z, err := gzip.NewReader(bytes.NewReader(zipped))
	if err == nil {
		p.body, err = io.ReadAll(z)
	}
	if err != nil {
		return nil, fmt.Errorf("unpack %s: %w", name, err)
	}
	return p, nil
}
