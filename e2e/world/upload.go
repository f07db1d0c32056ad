package world

import (
	"fmt"
	"strings"
	"time"
)

// uploadState says whether the report of an upload is newer than the uploader's configuration.
func (c *command) uploadState() {
	if report, config := c.files[c.args[0]], c.files[c.args[1]]; report != nil && config != nil && !report.written.Before(config.written) {
		c.printf("proven")
	}
}

// upload takes a backup and reports its upload, but sends nothing. The access key "revoked" fails.
func (c *command) upload() error {
	c.backUp()
	if strings.Contains(c.read(c.args[1]), `"revoked"`) {
		return exitUnless(false, 1)
	}
	c.write(c.args[0], fmt.Sprintf("#\nclusterctl_offsite_backup_timestamp_seconds %d\n", time.Now().Unix()))
	return nil
}
