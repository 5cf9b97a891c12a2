package manifest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// maxRounds limits how often apply plans, because another caller has changed an object between the plan and its update.
const maxRounds = 10

func NewApplyCommand() *cobra.Command {
	var out cli.Output
	var paths []string
	var dryRun bool
	var file *File
	options := Options{Getenv: os.Getenv}
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "apply",
		Short: "Make queues, schedules, quotas, users, API keys and issuers match a YAML file",
		Long: `Make queues, schedules, quotas, users, API keys and trusted issuers match a YAML file.

  queues:
    - name: emails
      max_attempts: 5
      visibility_timeout: 2m
  schedules:
    - {name: nightly, queue: emails, cron: "0 2 * * *", message: {MessageBody: digest}}
  quotas:
    - {prefix: emails, max_bytes: 5GiB}
  users:
    - {username: ada, can: ["manage emails"], password_env: ADA_PASSWORD}
  api_keys:
    - {name: mailer, can: ["receive emails"], key_env: MAILER_KEY}
  issuers: []   # "fastqueue auth issuer --help" has an example

The fields are those of the API, and a missing setting means its default. A section that the file does not have stays as it is. The
command checks everything before its first change. After a failure, run it again. It never resumes what an operator has paused.`,
		Example: `  fastqueue apply -f queues.yaml
  fastqueue apply -f queues.yaml -f access.yaml --prune --dry-run
  fastqueue apply -f conf/`,
		Args: cobra.ArbitraryArgs, // a shell turns -f *.yaml into one flag and arguments
		PreRunE: func(c *cobra.Command, more []string) (err error) {
			if len(paths) == 0 {
				return cli.Usage(errors.New("the file is missing: give it with -f, or use -f - for standard input"))
			}
			file, err = cli.Stoppable(c.Context(), func() (*File, error) {
				return readManifest(c, append(paths, more...), options.Prune)
			})
			return cli.Usage(err)
		},
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		plan, err := file.Plan(c.Context(), api, options)
		if err != nil {
			return withProblemCode(err)
		}
		changes := plan.Changes()
		planned := len(changes)
		if !dryRun {
			changes, err = plan.Apply(c.Context())
		}
		for round := 1; round < maxRounds && hasCode(err, client.CodeSettingsChanged); round++ {
			var again *Plan
			if again, err = file.Plan(c.Context(), api, options); err != nil {
				break
			}
			plan, planned = again, len(changes)+len(again.Changes())
			var more []Change
			more, err = plan.Apply(c.Context())
			changes = append(changes, more...)
		}
		err = errors.Join(err, printChanges(c, &out, changes, plan.Notes))
		switch {
		case err != nil:
			return cli.AfterSome(len(changes), fmt.Errorf("%w\n%d of %d changes were made. %s", err, len(changes), planned, Advice(err)))
		case dryRun && planned > 0:
			return cli.WithExitCode(fmt.Errorf("the cluster differs from the file; changes to make: %d", planned), cli.ExitDiffers)
		case len(changes) == 0:
			c.PrintErrln("Nothing to change.")
		}
		return nil
	})
	c.Flags().StringArrayVarP(&paths, "file", "f", nil, "YAML or JSON file, folder, wildcard, or - for standard input; can be given several times")
	c.Flags().BoolVar(&options.Prune, "prune", false, "delete what the sections of the file do not have, but no queue with messages or once keys, and none of an App")
	c.Flags().BoolVar(&dryRun, "dry-run", false, fmt.Sprintf("show the changes without making them; the exit code is %d if there are any", cli.ExitDiffers))
	return c
}

func readManifest(c *cobra.Command, arguments []string, prune bool) (*File, error) {
	paths, err := FindFiles(arguments)
	if err != nil {
		return nil, fmt.Errorf("--file: %w", err)
	}
	if len(paths.Unread) > 0 {
		s := paths.Unread[0]
		if prune {
			return nil, fmt.Errorf("%s %s, so --prune would delete its entries: "+
				"%s, or choose the files with a wildcard such as *.yaml", s.Path, s.Reason, s.Advice)
		}
		c.PrintErrf("%s %s, so it is not read: %s.\n", s.Path, s.Reason, s.Advice)
	}
	var sources []Source
	for _, path := range paths.Files {
		source, err := readSource(c.InOrStdin(), path)
		if err != nil {
			return nil, fmt.Errorf("--file: %w", err)
		}
		sources = append(sources, source)
	}
	return Read(sources, cli.DidYouMean)
}

func readSource(in io.Reader, path string) (s Source, err error) {
	s.Name = "standard input"
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return s, err
		}
		defer f.Close()
		s.Name, s.Dir, in = path, filepath.Dir(path), f
	}
	s.Content, err = io.ReadAll(io.LimitReader(in, maxMiB<<20+1))
	return s, err
}

// withProblemCode gives the problems of a file their exit code.
func withProblemCode(err error) error {
	switch problems, ok := errors.AsType[*Problems](err); {
	case !ok:
		return err
	case problems.Denied:
		return cli.WithExitCode(err, cli.ExitDenied)
	}
	return cli.Usage(err)
}

func printChanges(c *cobra.Command, out *cli.Output, changes []Change, notes []string) error {
	if out.JSON() {
		return cli.PrintJSON(c.OutOrStdout(), map[string]any{"changes": changes, "notes": append([]string{}, notes...)})
	}
	var lines strings.Builder
	for _, change := range changes {
		fmt.Fprintln(&lines, change.Action, change.Kind, change.Name)
		for _, detail := range change.Details {
			fmt.Fprintln(&lines, " ", detail)
		}
	}
	_, err := io.WriteString(c.OutOrStdout(), lines.String())
	for _, note := range notes {
		c.PrintErrln(note)
	}
	return err
}

func NewExportCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:   "export",
		Short: "Print queues, schedules, quotas, users, API keys and issuers as a file for apply",
		Long: `Print queues, schedules, quotas, users, API keys and trusted issuers as a file for "fastqueue apply".

The file has no messages, and no settings that have their default. It names variables in place of passwords and keys. Only admins get
the quotas, users, API keys and issuers.`,
		Example: "  fastqueue export > queues.yaml",
		Args:    cobra.NoArgs,
	}, nil, func(c *cobra.Command, api *client.Client, _ []string) error {
		file, notes, err := Export(c.Context(), api)
		if err != nil {
			return err
		}
		for _, note := range notes {
			c.PrintErrln(note)
		}
		_, err = c.OutOrStdout().Write(file)
		return err
	})
}
