package node

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// setAWSVariables replaces the AWS settings of this machine. Later variables win.
func setAWSVariables(t *testing.T, variables ...string) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	for _, entry := range variables {
		name, value, _ := strings.Cut(entry, "=")
		t.Setenv(name, value)
	}
}

// The server lists one file, whose name is the access key and the region of the request.
func TestArchiveUsesTheSettingsOfAWS(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("location") {
			fmt.Fprint(w, "<LocationConstraint>of-bucket</LocationConstraint>")
			return
		}
		_, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
		scope := strings.Split(credential, "/")
		fmt.Fprintf(w, "<ListBucketResult><Contents><Key>%s in %s</Key></Contents></ListBucketResult>", scope[0], scope[2])
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "file")
		must(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	certificate := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	bundle, closed := file(certificate), "https://"+fixture.FreeAddress(t)
	config := file(fmt.Sprintf("[default]\nendpoint_url = %[1]s\n[profile ops]\nregion = of-profile\nca_bundle = %[2]s\nendpoint_url = %[3]s\nservices = own\n"+
		"[profile gone]\nendpoint_url = %[3]s\n[services own]\ns3 =\n  endpoint_url = %[1]s\n", server.URL, bundle, closed))
	var keys string
	for _, profile := range []string{"default", "ops", "gone"} {
		keys += fmt.Sprintf("[%s]\naws_access_key_id = %[1]s\naws_secret_access_key = secret\n", profile)
	}
	files := []string{"AWS_CONFIG_FILE=" + config, "AWS_SHARED_CREDENTIALS_FILE=" + file(keys)}
	trusted := "AWS_CA_BUNDLE=" + bundle
	for _, c := range []struct {
		want      string
		variables []string
	}{
		{"default in of-bucket", []string{trusted}},
		{"default in of-bucket", []string{"AWS_CA_BUNDLE=" + file("\ufeff"+strings.ReplaceAll(certificate, "\n", "\r\n"))}},
		{"default in old", []string{trusted, "AWS_DEFAULT_REGION=old"}},
		{"ops in of-profile", []string{"AWS_PROFILE=ops"}},
		{"given in new", []string{"AWS_PROFILE=ops", "AWS_REGION=new", "AWS_ACCESS_KEY_ID=given\n", "AWS_SECRET_ACCESS_KEY=secret\n"}},
		{"gone in of-bucket", []string{trusted, "AWS_PROFILE=gone", "AWS_ENDPOINT_URL=" + server.URL}},
		{"default in of-bucket", []string{trusted, "AWS_ENDPOINT_URL=" + closed, "AWS_ENDPOINT_URL_S3=" + strings.TrimPrefix(server.URL, "https://")}},
		{"certificate signed by unknown authority", nil},
		{"$AWS_CA_BUNDLE: ", []string{"AWS_CA_BUNDLE=" + config}},
		{"profile, misspelled", []string{"AWS_PROFILE=misspelled", "AWS_ENDPOINT_URL=" + server.URL, "AWS_ACCESS_KEY_ID=given", "AWS_SECRET_ACCESS_KEY=secret"}},
		{"$AWS_SECRET_ACCESS_KEY is not", []string{"AWS_ACCESS_KEY_ID=given"}},
	} {
		setAWSVariables(t, append(files, c.variables...)...)
		var listed map[string]int64
		a, err := openArchive("s3://bucket")
		if err == nil {
			listed, err = a.Sizes(t.Context())
		}
		if got := fmt.Sprint(listed, err); !strings.Contains(got, c.want) {
			t.Errorf("%q: %s; want %q", c.variables, got, c.want)
		}
	}
}
