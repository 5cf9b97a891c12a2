package dev

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/node"
	"github.com/fastqueue/fastqueue/fsm/access"
)

const (
	keyName = "dev"
	keyFile = "api-key" // in the data directory

	noVariable = ""
)

// loadCredentials reads the password and the API key from the data directory. A new directory gets those of this
// user's earlier clusters, so an export line stays valid after a restart.
func (d *devCluster) loadCredentials() (err error) {
	password := func() string { return remembered("dev-password", node.NewPassword) }
	if d.password, err = node.Secret(cli.AdminVariable, filepath.Join(d.dataDir, cli.AdminPasswordFile), password); err != nil {
		return err
	}
	key := func() string { return remembered("dev-api-key", newKey) }
	d.key, err = node.Secret(noVariable, filepath.Join(d.dataDir, keyFile), key)
	return err
}

// remembered returns the secret in a file of the user's configuration directory, and creates it the first time.
// If that fails, as in a container without a home directory, each call returns a new secret.
func remembered(name string, create func() string) string {
	config, err := os.UserConfigDir()
	dir := filepath.Join(config, "fastqueue")
	if err != nil || os.MkdirAll(dir, 0o700) != nil {
		return create()
	}
	secret, err := node.Secret(noVariable, filepath.Join(dir, name), create)
	if err != nil || secret == "" {
		return create()
	}
	return secret
}

// newKey returns a key that begins with cli.DevKeyPrefix. It still has 232 random bits.
func newKey() string {
	key, _, _ := auth.NewAPIKey()
	return cli.DevKeyPrefix + key[len(cli.DevKeyPrefix):]
}

// storeKey creates the API key in the cluster, unless an earlier start has done so.
func (d *devCluster) storeKey(ctx context.Context, api *client.Client) error {
	hash, ok := auth.HashAPIKey(d.key)
	if !ok {
		return fmt.Errorf("%s has no API key: delete this file, and dev-api-key in your configuration directory",
			filepath.Join(d.dataDir, keyFile))
	}
	for k, err := range admin.New(api).APIKeys(ctx, "") {
		if err != nil || k.Fingerprint == access.KeyFingerprint(hash) {
			return err
		}
	}
	_, err := admin.New(api).CreateAPIKeyWith(ctx, keyName, admin.APIKeySettings{Can: []string{"manage *"}, Key: d.key, SQS: true})
	return err
}
