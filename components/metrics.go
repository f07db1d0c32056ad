package components

import "strconv"

// MetricsDir has all metrics of a host for the node exporter's textfile collector.
const MetricsDir = StampDir + "/metrics"

// PublishMetrics is a script that records a timer's run in the directory $1. $2 is the timer's name, $3 its interval in
// seconds, and $4 the directory of the units.
//
// The links to the reports are relative, because a node exporter in a pod sees the host below another root. A dangling
// link would set its node_textfile_scrape_error.
const PublishMetrics = `umask 022 && mkdir -p "$1" && cd "$1" || exit; ` +
	`case $SERVICE_RESULT in success|signal) failed=0 ;; *) failed=1 ;; esac; ` +
	`gauge() { printf '# HELP clusterctl_job_%s %s\n# TYPE clusterctl_job_%s gauge\nclusterctl_job_%s{name="%s"} %s\n' $1 "$2" $1 $1 $3 $4; }; ` +
	`{ gauge failed 'Whether the last run failed.' $2 $failed; gauge interval_seconds 'Time between runs.' $2 $3; } >$2.new && mv $2.new $2.job.prom; ` +
	`for f in *.job.prom; do [ -e "$4/${f%.job.prom}.timer" ] || rm -f "$f"; done; ` +
	`for f in ../*.prom; do [ -L "${f#../}" ] || ln -s "$f" .; done; ` +
	`for f in *.prom; do [ -e "$f" ] || rm -f "$f"; done`

// publishMetrics returns the line of the service that runs PublishMetrics, also after a failure.
func (t Timer) publishMetrics() string {
	if t.Interval == 0 {
		return ""
	}
	return "ExecStopPost=-" + CommandLine([]string{"/bin/sh", "-c", PublishMetrics, "publish-metrics", MetricsDir, t.Name, strconv.Itoa(int(t.Interval.Seconds())), UnitDir}) + "\n"
}
