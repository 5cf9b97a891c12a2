package node

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"

	"github.com/fastqueue/fastqueue/cluster/archive"
	"github.com/fastqueue/fastqueue/internal/input"
)

// noRegion is the placeholder if no AWS region is configured. The SDK needs a region to assume a role.
const noRegion = "aws-global"

// awsSettings reads the variables and profiles that all AWS tools use. Credentials are fetched later, when a request needs them.
func awsSettings(ctx context.Context) (o archive.S3Options, err error) {
	if os.Getenv("AWS_ACCESS_KEY_ID") != "" && cmp.Or(os.Getenv("AWS_SECRET_ACCESS_KEY"), os.Getenv("AWS_SECRET_KEY")) == "" {
		return o, errors.New("$AWS_ACCESS_KEY_ID is set, but $AWS_SECRET_ACCESS_KEY is not: set both or neither") // the SDK would take other credentials
	}
	options := []func(*awsconfig.LoadOptions) error{awsconfig.WithDefaultRegion(noRegion)}
	if path := os.Getenv("AWS_CA_BUNDLE"); path != "" {
		bundle, err := input.ReadPEM(path)
		if err != nil {
			return o, fmt.Errorf("$AWS_CA_BUNDLE: %w", err)
		}
		options = append(options, awsconfig.WithCustomCABundle(bytes.NewReader(bundle)))
	}
	c, err := awsconfig.LoadDefaultConfig(ctx, options...)
	if err != nil {
		return o, fmt.Errorf("AWS settings ($AWS_PROFILE, $AWS_CA_BUNDLE, ~/.aws/config): %w", err)
	}
	o.Credentials = c.Credentials
	if c.Region != noRegion {
		o.Region = strings.TrimSpace(c.Region)
	}
	if client, ok := c.HTTPClient.(*awshttp.BuildableClient); ok {
		if tls := client.GetTransport().TLSClientConfig; tls != nil {
			o.Authorities = tls.RootCAs
		}
	}
	o.Endpoint, err = s3Endpoint(ctx, c.ConfigSources)
	return o, err
}

// s3Endpoint returns the first endpoint in the variables and then in the profile. In each, that of S3 precedes the general one.
func s3Endpoint(ctx context.Context, sources []any) (string, error) {
	if ignored, _, err := awsconfig.GetIgnoreConfiguredEndpoints(ctx, sources); ignored || err != nil {
		return "", err
	}
	for _, source := range sources {
		var own, general string
		var err error
		switch s := source.(type) {
		case awsconfig.EnvConfig:
			own, _, err = s.GetServiceBaseEndpoint(ctx, "S3")
			general = s.BaseEndpoint
		case awsconfig.SharedConfig:
			own, _, err = s.GetServiceBaseEndpoint(ctx, "S3")
			general = s.BaseEndpoint
		}
		if endpoint := cmp.Or(own, general); endpoint != "" || err != nil {
			return strings.TrimSpace(endpoint), err
		}
	}
	return "", nil
}
