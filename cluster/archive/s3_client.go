package archive

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

const (
	// defaultStall is how long a request to S3 may make no progress.
	defaultStall = time.Minute
	// s3Attempts is how often a request is tried. A large backup has one request for each part.
	s3Attempts = 3
	// defaultRegion is the region of a bucket whose service names none.
	defaultRegion = "us-east-1"
	// maxErrorBytes limits how much of an error response is read to find a region.
	maxErrorBytes = 1 << 20
)

// bucketInHost matches the services that want the bucket in the host name. All others get it in
// the path, which needs no name in DNS.
var bucketInHost = regexp.MustCompile(`\.amazonaws\.com(\.cn)?$|^storage\.googleapis\.com$|\.aliyuncs\.com$`)

// clientOptions turns off those defaults of the SDK that only Amazon S3 is sure to understand.
func (o S3Options) clientOptions() (s3.Options, error) {
	options := s3.Options{
		Region:      o.Region,
		Credentials: aws.CredentialsProviderFunc(o.credentials),
		HTTPClient:  smithyhttp.ClientDoFunc(o.transport().RoundTrip), // follows no redirect
		Retryer: retry.NewStandard(func(r *retry.StandardOptions) {
			r.MaxAttempts, r.MaxBackoff, r.RateLimiter = s3Attempts, time.Second, ratelimit.None
		}),
		APIOptions: []func(*middleware.Stack) error{omitAcceptEncoding},

		RequestChecksumCalculation:   aws.RequestChecksumCalculationWhenRequired, // see withMD5
		ResponseChecksumValidation:   aws.ResponseChecksumValidationWhenRequired,
		ContinueHeaderThresholdBytes: -1,
	}
	if o.Endpoint == "" {
		options.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateEnabled // for IPv6
		return options, nil
	}
	endpoint := strings.TrimSuffix(o.Endpoint, "/")
	if !strings.HasPrefix(endpoint, "http://") {
		endpoint = "https://" + strings.TrimPrefix(endpoint, "https://")
	}
	parsed, err := url.Parse(endpoint)
	if err != nil || parsed.Hostname() == "" || parsed.Path != "" {
		return options, fmt.Errorf("S3 endpoint %s: use https://HOST or https://HOST:PORT", o.Endpoint)
	}
	options.BaseEndpoint = &endpoint
	options.UsePathStyle = !bucketInHost.MatchString(parsed.Hostname())
	return options, nil
}

// withMD5 adds a checksum to an upload. Buckets with Object Lock demand one, and MD5 is the one
// that all services know.
var withMD5 = s3.WithAPIOptions(smithyhttp.AddContentChecksumMiddleware)

// omitAcceptEncoding keeps that header out of requests. The SDK would sign it, and Google Cloud
// Storage and some proxies change it before the signature is checked.
func omitAcceptEncoding(stack *middleware.Stack) error {
	_, _ = stack.Finalize.Remove("DisableAcceptEncodingGzip") // fails only if there is none
	return nil
}

func (o S3Options) credentials(ctx context.Context) (aws.Credentials, error) {
	ctx, cancel := context.WithTimeout(ctx, o.stall)
	defer cancel()
	c, err := o.Credentials.Retrieve(ctx)
	if err != nil {
		return c, fmt.Errorf("no AWS credentials: set $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY or $AWS_PROFILE, or give the machine a role: %w", err)
	}
	trim := strings.TrimSpace // a variable that was filled from a file can end with a line break
	c.AccessKeyID, c.SecretAccessKey, c.SessionToken = trim(c.AccessKeyID), trim(c.SecretAccessKey), trim(c.SessionToken)
	return c, nil
}

// client returns a client for the region of the bucket. All clients share their connections.
func (s *S3) client(ctx context.Context) (client *s3.Client, err error) {
	options := s.options
	if options.Region == "" {
		if options.Region, err = s.findRegion(ctx); err != nil {
			return nil, err
		}
	}
	return s3.New(options), nil
}

// findRegion asks the service for the region of the bucket. The credentials need not allow that,
// because a refusal usually names the region, too.
func (s *S3) findRegion(ctx context.Context) (string, error) {
	var named string
	client := s3.New(s.options, func(o *s3.Options) {
		o.Region = defaultRegion
		o.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
			response, err := s.options.HTTPClient.Do(r)
			if err == nil {
				named = regionIn(response)
			}
			return response, err
		})
	})
	location, err := client.GetBucketLocation(ctx, &s3.GetBucketLocationInput{Bucket: &s.bucket})
	_, isRefused := errors.AsType[smithy.APIError](err)
	switch {
	case err == nil && location.LocationConstraint == types.BucketLocationConstraintEu:
		named = "eu-west-1"
	case err == nil:
		named = strings.TrimSpace(string(location.LocationConstraint))
	case !isRefused:
		return "", err
	case named == "": // Amazon S3 names the region in every response to this request
		_, _ = client.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &s.bucket})
	}
	return cmp.Or(named, defaultRegion), nil
}

// regionIn returns the region that a response names, if any. The SDK's errors leave it out.
func regionIn(response *http.Response) string {
	var refusal struct{ Region string }
	if response.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBytes))
		response.Body.Close()
		response.Body = io.NopCloser(bytes.NewReader(body))
		_ = xml.Unmarshal(body, &refusal) // the body can be anything
	}
	return cmp.Or(refusal.Region, response.Header.Get("X-Amz-Bucket-Region"))
}

func (o S3Options) transport() *http.Transport {
	dialer := net.Dialer{Timeout: 30 * time.Second}
	return &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		TLSClientConfig:       &tls.Config{RootCAs: o.Authorities},
		TLSHandshakeTimeout:   10 * time.Second,
		ResponseHeaderTimeout: time.Minute,
		IdleConnTimeout:       time.Minute,
		DisableCompression:    true,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &watchedConn{Conn: c, stall: o.stall}, nil
		},
	}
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
