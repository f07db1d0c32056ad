package spec

import (
	"fmt"
	"time"

	"github.com/prometheus/common/model"
)

// BackupRetention sets how long etcd backups are kept. Each field is an age, such as 12h, 90d or 52w. The first field that covers a backup's age applies. One backup that is older than all of them is kept too.
type BackupRetention struct {
	// Keep all backups up to this age. Default 1h.
	All string `json:"all,omitempty" jsonschema:"default=1h"`
	// Keep one backup per hour up to this age. Default 1d.
	Hourly string `json:"hourly,omitempty" jsonschema:"default=1d"`
	// Keep one backup per day up to this age. Default 7d.
	Daily string `json:"daily,omitempty" jsonschema:"default=7d"`
	// Keep one backup per week up to this age. Default 4w.
	Weekly string `json:"weekly,omitempty" jsonschema:"default=4w"`
}

// RetentionPeriods are the parsed fields of a BackupRetention.
type RetentionPeriods struct {
	All, Hourly, Daily, Weekly time.Duration
}

// Periods returns the parsed fields, with the default for an empty one. An invalid field is an error, never a period of zero.
func (r BackupRetention) Periods() (p RetentionPeriods, err error) {
	setElementDefaults(&r)
	for _, f := range r.fields(&p) {
		if *f.period, err = parseAge(f.text); err != nil {
			return RetentionPeriods{}, fmt.Errorf("spec.etcd.backupRetention.%s: %w", f.name, err)
		}
	}
	return p, nil
}

type retentionField struct {
	name, text string
	period     *time.Duration
}

func (r BackupRetention) fields(p *RetentionPeriods) []retentionField {
	return []retentionField{{"all", r.All, &p.All}, {"hourly", r.Hourly, &p.Hourly}, {"daily", r.Daily, &p.Daily}, {"weekly", r.Weekly, &p.Weekly}}
}

// parseAge refuses minutes and seconds, because "3m" is easily meant as three months.
func parseAge(text string) (time.Duration, error) {
	age, err := model.ParseDuration(text)
	if err != nil || time.Duration(age)%time.Hour != 0 {
		return 0, fmt.Errorf("must be a whole number of hours, days, weeks or years, such as 12h, 90d, 52w or 1y, got %q", text)
	}
	return time.Duration(age), nil
}

func (v *validator) checkBackupRetention() {
	for _, f := range v.c.Spec.Etcd.BackupRetention.fields(new(RetentionPeriods)) {
		if _, err := parseAge(f.text); err != nil {
			v.add(at("etcd", "backupRetention", f.name), err.Error(), nil)
		}
	}
}
