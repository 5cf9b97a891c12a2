package node

import (
	"strings"
	"testing"
)

func TestArchiveWithAnUnknownSchemeIsNoDirectory(t *testing.T) {
	for location, rejected := range map[string]bool{
		"gs://bucket/prefix": true, "https://example.com/bucket": true, "S3://bucket": true, "file:///var/backups": true,
		"/var/backups": false, "backups": false, "/mnt/a://b": false,
	} {
		if _, err := openArchive(location); (err != nil) != rejected || rejected && !strings.Contains(err.Error(), "s3://BUCKET/PREFIX") {
			t.Errorf("%s: %v", location, err)
		}
	}
}
