package node

import (
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/cluster/backup"
)

// backupOptions are the flags of serve and join for scheduled backups.
type backupOptions struct {
	to         string
	recipients []string
	schedule   backup.Schedule // complete sets the rest
}

func (o *backupOptions) addFlags(f *pflag.FlagSet) {
	f.StringVar(&o.to, "backup-to", "", "directory or s3://BUCKET/PREFIX for scheduled backups; nodes and clusters can share it")
	f.DurationVar(&o.schedule.Every, "backup-every", 24*time.Hour, "time between two scheduled backups, counted from midnight in UTC")
	f.IntVar(&o.schedule.Keep, "backup-keep", 14, "number of scheduled backups of this cluster to keep")
	f.IntVar(&o.schedule.Daily, "backup-keep-daily", 0, "number of days whose first scheduled backup is also kept, so that frequent backups do not push out old ones")
	addRecipientFlag(f, &o.recipients)
}

// complete reads the recipients and opens the archive of --backup-to.
func (o *backupOptions) complete() error {
	var err error
	if o.schedule.Recipients, err = readRecipients(o.recipients); err != nil || o.to == "" {
		return err
	}
	if o.schedule.To, err = openArchive(o.to); err != nil {
		return fmt.Errorf("--backup-to: %w", err)
	}
	if o.schedule.Every < time.Minute {
		return fmt.Errorf("--backup-every %s: use 1m or more", o.schedule.Every)
	}
	if o.schedule.Keep < 1 {
		return fmt.Errorf("--backup-keep %d: keep at least 1 backup", o.schedule.Keep)
	}
	if o.schedule.Daily < 0 {
		return fmt.Errorf("--backup-keep-daily %d: use 0 or more days", o.schedule.Daily)
	}
	return nil
}

// warnOfShortHistory logs a warning if no backup lasts for a day.
func (o *backupOptions) warnOfShortHistory(log hclog.Logger) {
	if s := o.schedule; s.To != nil && s.Daily == 0 && s.Every.Hours()*float64(s.Keep) < 24 {
		log.Warn("backups are deleted within a day, which may be before somebody notices a mistake; set --backup-keep-daily",
			"deleted_after", s.Every*time.Duration(s.Keep))
	}
}
