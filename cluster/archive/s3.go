package archive

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// S3Scheme begins the location of a bucket.
const S3Scheme = "s3://"

const (
	// defaultStall is how long a request to S3 may make no progress.
	defaultStall = time.Minute
	// s3Attempts is how often a request is tried. A large backup has one request for each part.
	s3Attempts = 3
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
	client *minio.Client
	bucket string
	prefix string // empty, or ends with a slash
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
	endpoint, secure := "s3.amazonaws.com", true
	if o.Endpoint != "" {
		host, isPlain := strings.CutPrefix(o.Endpoint, "http://")
		endpoint, secure = strings.TrimSuffix(strings.TrimPrefix(host, "https://"), "/"), !isPlain
	}
	o.stall = cmp.Or(o.stall, defaultStall)
	transport, err := o.transport(secure)
	if err != nil {
		return nil, err
	}
	client, err := minio.New(endpoint, &minio.Options{
		Creds: credentials.New(awsKeys{o.Credentials, o.stall}), Secure: secure, Region: o.Region, Transport: transport, MaxRetries: s3Attempts,
	})
	if err != nil {
		return nil, fmt.Errorf("S3 endpoint %s: %w", endpoint, err)
	}
	return &S3{client: client, bucket: bucket, prefix: prefix}, nil
}

// Sizes implements Archive.
func (s *S3) Sizes(ctx context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	for object := range s.client.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix}) {
		if object.Err != nil {
			return nil, fmt.Errorf("list backups in bucket %s: %w", s.bucket, object.Err)
		}
		sizes[strings.TrimPrefix(object.Key, s.prefix)] = object.Size
	}
	return sizes, ctx.Err()
}

// Write implements Archive. The client needs the size, because it would otherwise reserve memory for the largest object. Buckets
// with Object Lock demand a checksum, and MD5 is the one that all services know.
func (s *S3) Write(ctx context.Context, b Backup, content io.Reader) error {
	if _, err := s.client.PutObject(ctx, s.bucket, s.prefix+b.Name, content, b.Size, minio.PutObjectOptions{SendContentMd5: true}); err != nil {
		return fmt.Errorf("write backup to bucket %s: %w", s.bucket, err)
	}
	return nil
}

// Open implements Archive.
func (s *S3) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	content, _, _, err := minio.Core{Client: s.client}.GetObject(ctx, s.bucket, s.prefix+name, minio.GetObjectOptions{})
	if err != nil {
		return nil, fmt.Errorf("read %s in bucket %s: %w", s.prefix+name, s.bucket, err)
	}
	return content, nil
}

// Remove implements Archive.
func (s *S3) Remove(ctx context.Context, name string) error {
	return s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{})
}

func (o S3Options) transport(secure bool) (*http.Transport, error) {
	t, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, fmt.Errorf("S3 client: %w", err)
	}
	if secure && o.Authorities != nil {
		t.TLSClientConfig.RootCAs = o.Authorities
	}
	dial := t.DialContext
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &watchedConn{Conn: c, stall: o.stall}, nil
	}
	return t, nil
}

// watchedConn fails if nothing moves in either direction for the time stall. A transfer that is only slow can take any time.
type watchedConn struct {
	net.Conn
	stall   time.Duration
	stalled atomic.Bool
}

func (c *watchedConn) Read(p []byte) (int, error)  { return c.watch(c.Conn.Read, p) }
func (c *watchedConn) Write(p []byte) (int, error) { return c.watch(c.Conn.Write, p) }

// watch sets both deadlines, because net/http already waits for the response while it writes the request. After one of the
// two has failed, it closes the connection, and can report the error of the other.
func (c *watchedConn) watch(transfer func([]byte) (int, error), p []byte) (int, error) {
	n, err := 0, c.SetDeadline(time.Now().Add(c.stall))
	if err == nil {
		n, err = transfer(p)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.stalled.Store(true)
	}
	if err != nil && c.stalled.Load() {
		err = fmt.Errorf("the transfer has made no progress for %s: %w", c.stall, err)
	}
	return n, err
}

// awsKeys gives the credentials that the AWS SDK finds to the S3 client. Neither library replaces the
// other: minio-go cannot assume the role of a profile, and the SDK's S3 client leaves regions, host
// names and the quirks of other services to its caller.
type awsKeys struct {
	from    aws.CredentialsProvider
	timeout time.Duration
}

func (k awsKeys) IsExpired() bool { return true }

func (k awsKeys) Retrieve() (credentials.Value, error) { return k.RetrieveWithCredContext(nil) }

func (k awsKeys) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	ctx := context.Background()
	if c != nil && c.Context != nil {
		ctx = c.Context
	}
	ctx, cancel := context.WithTimeout(ctx, k.timeout)
	defer cancel()
	found, err := k.from.Retrieve(ctx)
	if err != nil {
		return credentials.Value{}, fmt.Errorf("no AWS credentials: set $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY or $AWS_PROFILE, or give the machine a role: %w", err)
	}
	trim := strings.TrimSpace // a variable that was filled from a file can end with a line break
	return credentials.Value{
		AccessKeyID: trim(found.AccessKeyID), SecretAccessKey: trim(found.SecretAccessKey), SessionToken: trim(found.SessionToken), SignerType: credentials.SignatureV4,
	}, nil
}
