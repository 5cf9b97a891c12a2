package node

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/cluster/archive"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// schemeOf returns the scheme of a URL, and nothing for a path.
func schemeOf(location string) string {
	if scheme, _, isURL := strings.Cut(location, "://"); isURL && !strings.Contains(scheme, "/") {
		return scheme
	}
	return ""
}

func isS3(location string) bool { return strings.HasPrefix(location, archive.S3Scheme) }

func isFolder(location string) bool {
	info, err := os.Stat(location)
	return err == nil && info.IsDir()
}

// checkScheme rejects URLs of other services, which would otherwise be local paths.
func checkScheme(location string) error {
	if scheme := schemeOf(location); scheme != "" && !isS3(location) {
		return fmt.Errorf("%s:// is not supported: use a directory or s3://BUCKET/PREFIX, with $AWS_ENDPOINT_URL for other services than Amazon S3", scheme)
	}
	return nil
}

// openArchive returns the archive at a location of --backup-to.
func openArchive(location string) (archive.Archive, error) {
	if !isS3(location) {
		return archive.Directory(location), checkScheme(location)
	}
	o, err := awsSettings(context.Background()) // reads only local files
	if err != nil {
		return nil, err
	}
	return archive.NewS3(location, o)
}

// storedBackups returns an archive and its backups. An archive without backups is an error.
func storedBackups(ctx context.Context, location string) (archive.Archive, []archive.Backup, error) {
	a, err := openArchive(location)
	if err != nil {
		return nil, nil, err
	}
	if !isS3(location) && !isFolder(location) {
		return nil, nil, fmt.Errorf("%s is not a directory: give the directory or the s3://BUCKET/PREFIX of --backup-to", location)
	}
	stored, err := archive.List(ctx, a)
	if err == nil && len(stored) == 0 {
		err = fmt.Errorf("%s has no backups: give the directory or the s3://BUCKET/PREFIX of --backup-to", location)
	}
	return a, stored, err
}

func hasBackups(ctx context.Context, location string) bool {
	_, _, err := storedBackups(ctx, location)
	return err == nil
}

// openBackup returns the backup that a source names, or the newest one of an archive.
func openBackup(c *cobra.Command, source string) (io.ReadCloser, error) {
	folder, name := path.Split(source)
	switch ending := path.Ext(name); {
	case source == "-":
		return io.NopCloser(os.Stdin), nil
	case isS3(source) && folder != archive.S3Scheme && (ending == archive.Suffix || ending == archive.EncryptedSuffix):
		a, err := openArchive(folder)
		if err != nil {
			return nil, err
		}
		return a.Open(c.Context(), name)
	case isS3(source) || isFolder(source):
		return openNewest(c, source)
	}
	return os.Open(source)
}

// openNewest returns the newest backup of an archive. It warns if there are several clusters, because the newest can be an empty
// one that was started after the loss of the data.
func openNewest(c *cobra.Command, location string) (io.ReadCloser, error) {
	a, stored, err := storedBackups(c.Context(), location)
	if err != nil {
		return nil, err
	}
	newest := stored[len(stored)-1]
	if slices.ContainsFunc(stored, func(b archive.Backup) bool { return b.ClusterID != newest.ClusterID }) {
		c.PrintErrf("fastqueue: %s has backups of several clusters, and this is the newest of all: %s. To choose another one, see \"fastqueue restore %[1]s --list\"\n",
			location, newest.Name)
	}
	return a.Open(c.Context(), newest.Name)
}

// listedBackup is a backup with the argument that restores it.
type listedBackup struct {
	archive.Backup
	Source string `json:"source"`
}

// listBackups prints the backups of an archive, from oldest to newest.
func listBackups(c *cobra.Command, location string, out *cli.Output) error {
	_, stored, err := storedBackups(c.Context(), location)
	if err != nil {
		return err
	}
	listed := make([]listedBackup, len(stored))
	for i, b := range stored {
		listed[i] = listedBackup{b, strings.TrimRight(location, "/") + "/" + b.Name}
	}
	return out.Print(c.OutOrStdout(), map[string]any{"backups": listed}, func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "TIME\tCLUSTER\tSIZE\tSOURCE")
		for _, b := range listed {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", b.Planned.Format(time.RFC3339), cmp.Or(b.ClusterID, "unknown"), humanize.IBytes(uint64(b.Size)), b.Source)
		}
	})
}
