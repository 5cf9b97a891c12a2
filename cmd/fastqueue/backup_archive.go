package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/fastqueue/fastqueue/cluster/archive"
)

// openArchive returns the archive at a location of --backup-to. Credentials for S3 come from the
// variables that all AWS tools use.
func openArchive(location string) (archive.Archive, error) {
	if !strings.HasPrefix(location, archive.S3Scheme) {
		if scheme, _, isURL := strings.Cut(location, "://"); isURL && !strings.Contains(scheme, "/") {
			return nil, fmt.Errorf("%s:// is not supported: use a directory or s3://BUCKET/PREFIX, with $AWS_ENDPOINT_URL for other services than Amazon S3", scheme)
		}
		return archive.Directory(location), nil
	}
	return archive.NewS3(location, archive.S3Options{
		Endpoint:     cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL")),
		Region:       cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		AccessKey:    os.Getenv("AWS_ACCESS_KEY_ID"),
		SecretKey:    os.Getenv("AWS_SECRET_ACCESS_KEY"),
		SessionToken: os.Getenv("AWS_SESSION_TOKEN"),
	})
}

// openNewest returns the newest backup of an archive.
func openNewest(ctx context.Context, location string) (io.ReadCloser, error) {
	a, err := openArchive(location)
	if err != nil {
		return nil, err
	}
	stored, err := a.List(ctx)
	if err != nil {
		return nil, err
	}
	if len(stored) == 0 {
		return nil, fmt.Errorf("%s has no backups: check the bucket and the prefix", location)
	}
	return a.Open(ctx, stored[len(stored)-1])
}
