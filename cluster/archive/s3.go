package archive

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// S3Scheme begins the location of a bucket.
const S3Scheme = "s3://"

const (
	// partBytes is the size of one part of an upload, unless the backup would need more than
	// maxParts. An upload keeps one part in memory.
	partBytes = 16 << 20
	// maxParts is a limit of S3.
	maxParts = 10_000
)

// S3Options say how to reach a bucket.
type S3Options struct {
	Credentials aws.CredentialsProvider // asked for each request, so it should have a cache
	Endpoint    string                  // URL; empty: Amazon S3
	Region      string                  // empty: the service knows it
	Authorities *x509.CertPool          // nil: those of this machine

	stall time.Duration // 0: defaultStall
}

// S3 is an archive in an S3 bucket.
type S3 struct {
	options s3.Options // see client
	bucket  string
	prefix  string // empty, or ends with a slash
}

// NewS3 returns the archive at a location such as s3://bucket/prefix.
func NewS3(location string, o S3Options) (*S3, error) {
	bucket, prefix, _ := strings.Cut(strings.TrimPrefix(location, S3Scheme), "/")
	if bucket == "" {
		return nil, fmt.Errorf("%s has no bucket: use s3://BUCKET/PREFIX", location)
	}
	if prefix = strings.Trim(prefix, "/"); prefix != "" {
		prefix = path.Clean(prefix) + "/"
	}
	o.stall = cmp.Or(o.stall, defaultStall)
	options, err := o.clientOptions()
	if err != nil {
		return nil, err
	}
	return &S3{options: options, bucket: bucket, prefix: prefix}, nil
}

// Sizes implements Archive.
func (s *S3) Sizes(ctx context.Context) (map[string]int64, error) {
	sizes, err := s.list(ctx)
	if err != nil {
		return nil, fmt.Errorf("list backups in bucket %s: %w", s.bucket, err)
	}
	return sizes, nil
}

func (s *S3) list(ctx context.Context) (map[string]int64, error) {
	client, err := s.client(ctx)
	if err != nil {
		return nil, err
	}
	sizes := map[string]int64{}
	pages := s3.NewListObjectsV2Paginator(client, &s3.ListObjectsV2Input{
		Bucket: &s.bucket, Prefix: &s.prefix, Delimiter: new("/"),
		EncodingType: types.EncodingTypeUrl, // XML cannot hold every name
	})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		for _, object := range page.Contents {
			key := aws.ToString(object.Key)
			if page.EncodingType == types.EncodingTypeUrl {
				if key, err = url.QueryUnescape(key); err != nil {
					return nil, err
				}
			}
			sizes[strings.TrimPrefix(key, s.prefix)] = aws.ToInt64(object.Size)
		}
	}
	return sizes, nil
}

// Write implements Archive.
func (s *S3) Write(ctx context.Context, b Backup, content io.Reader) error {
	if err := s.upload(ctx, s.prefix+b.Name, content, b.Size); err != nil {
		return fmt.Errorf("write backup to bucket %s: %w", s.bucket, err)
	}
	return nil
}

// upload stores size bytes, or nothing. The SDK's transfer manager would keep three parts in
// memory, and would store content that ends too early.
func (s *S3) upload(ctx context.Context, key string, content io.Reader, size int64) error {
	client, err := s.client(ctx)
	if err != nil {
		return err
	}
	if size > partBytes {
		return s.uploadInParts(ctx, client, key, content, size)
	}
	whole := make([]byte, size)
	if _, err := io.ReadFull(content, whole); err != nil {
		return err
	}
	object := &s3.PutObjectInput{Bucket: &s.bucket, Key: &key, Body: bytes.NewReader(whole)}
	_, err = client.PutObject(ctx, object, withMD5)
	return err
}

func (s *S3) uploadInParts(ctx context.Context, client *s3.Client, key string, content io.Reader, size int64) (err error) {
	begin := &s3.CreateMultipartUploadInput{Bucket: &s.bucket, Key: &key}
	upload, err := client.CreateMultipartUpload(ctx, begin)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil { // the first error says more than one of the abort
			_, _ = client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{
				Bucket: &s.bucket, Key: &key, UploadId: upload.UploadId,
			})
		}
	}()
	var parts []types.CompletedPart
	buffer := make([]byte, max(partBytes, size/maxParts+1))
	for left := size; left > 0; left -= int64(len(buffer)) {
		part, number := buffer[:min(left, int64(len(buffer)))], int32(len(parts)+1)
		if _, err := io.ReadFull(content, part); err != nil {
			return err
		}
		stored, err := client.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: &s.bucket, Key: &key, UploadId: upload.UploadId,
			PartNumber: &number, Body: bytes.NewReader(part),
		}, withMD5)
		if err != nil {
			return err
		}
		parts = append(parts, types.CompletedPart{PartNumber: &number, ETag: stored.ETag})
	}
	_, err = client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: &s.bucket, Key: &key, UploadId: upload.UploadId,
		MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	})
	return err
}

// Open implements Archive.
func (s *S3) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	var object *s3.GetObjectOutput
	client, err := s.client(ctx)
	if err == nil {
		object, err = client.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.bucket, Key: new(s.prefix + name)})
	}
	if err != nil {
		return nil, fmt.Errorf("read %s in bucket %s: %w", s.prefix+name, s.bucket, err)
	}
	return object.Body, nil
}

// Remove implements Archive.
func (s *S3) Remove(ctx context.Context, name string) error {
	client, err := s.client(ctx)
	if err != nil {
		return err
	}
	_, err = client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.bucket, Key: new(s.prefix + name)})
	return err
}
