package check

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"k8s.io/client-go/rest"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// The API server's metrics about its storage and its flow control.
const (
	databaseMetric = "apiserver_storage_size_bytes"
	objectsMetric  = "apiserver_resource_objects"
	sizeMetric     = "apiserver_resource_size_estimate_bytes" // of all objects of a resource
	queuedMetric   = "apiserver_flowcontrol_current_inqueue_requests"
	runningMetric  = "apiserver_flowcontrol_current_executing_requests"
	rejectedMetric = "apiserver_flowcontrol_rejected_requests_total"
)

const (
	loadTimeout    = 10 * time.Second
	requestSamples = 20
	samplePeriod   = 50 * time.Millisecond
	// An API server is slow if it has held this many requests for this long. Flow control lends idle seats, so a busy server may have no queue.
	slowRequests = 5
	slowAge      = 250 * time.Millisecond
	mostNamed    = 3
)

// metrics are the series of some metrics, by their names.
type metrics map[string]*dto.MetricFamily

// parseMetrics reads the named metrics out of all others, which are thousands of lines.
func parseMetrics(text []byte, names ...string) (metrics, error) {
	var lines bytes.Buffer
	for line := range bytes.Lines(text) {
		if name, _, _ := bytes.Cut(line, []byte("{")); slices.Contains(names, string(name)) {
			lines.Write(line)
		}
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	return parser.TextToMetricFamilies(&lines)
}

func (m metrics) sum(name string) (total float64) {
	for _, series := range m[name].GetMetric() {
		total += series.GetUntyped().GetValue()
	}
	return total
}

func (m metrics) byResource(name string) map[string]float64 {
	out := map[string]float64{}
	for _, series := range m[name].GetMetric() {
		out[strings.TrimSuffix(label(series, "resource")+"."+label(series, "group"), ".")] = series.GetUntyped().GetValue()
	}
	return out
}

func readLoad(ctx context.Context, api rest.Interface) (metrics, error) {
	text, err := api.Get().AbsPath("/metrics").DoRaw(ctx)
	if err != nil {
		return nil, err
	}
	return parseMetrics(text, databaseMetric, objectsMetric, sizeMetric, queuedMetric, runningMetric, rejectedMetric)
}

// controlPlaneLoad names the largest resources if etcd is almost full, and the busiest clients of each API server that
// delays or rejects requests.
func controlPlaneLoad(ctx context.Context, in Input) (out []finding.Finding) {
	ctx, cancel := timescale.WithTimeout(ctx, loadTimeout)
	defer cancel()
	sized := in.Cluster.Inventory.ExternalEtcd // Its quota is unknown.
	for _, h := range in.Cluster.Planes() {
		client, err := in.ApiOn(h.Name)
		if err != nil {
			continue
		}
		api := client.Discovery().RESTClient()
		load, err := readLoad(ctx, api)
		if err != nil { // Other checks report an API server that does not respond.
			continue
		}
		if !sized && load.sum(databaseMetric) > 0.8*float64(in.Cluster.Spec.EtcdQuota()) {
			sized, out = true, append(out, loadFinding("", "etcd is almost full; the largest resources are "+largestResources(load),
				remedy.Do("delete the objects that are not needed").Then("if these resources are much smaller than the database, defragment etcd")))
		}
		if clients := busiestClients(ctx, api, load); clients != "" {
			out = append(out, loadFinding(h.Name, "the API server delays or rejects requests; the busiest clients are "+clients+"; the largest resources are "+largestResources(load),
				remedy.Do("slow down or stop these clients, or give them their own FlowSchema")))
		}
	}
	return out
}

func loadFinding(host, message string, do remedy.Steps) finding.Finding {
	return finding.Finding{Host: host, Check: "control-plane-load", Severity: finding.SeverityWarning, Message: message, Remedy: do, Scope: finding.Scope{Layer: finding.Disk}}
}

// top returns the keys with the highest values.
func top(values map[string]float64) []string {
	keys := slices.SortedFunc(maps.Keys(values), func(a, b string) int { return cmp.Or(cmp.Compare(values[b], values[a]), cmp.Compare(a, b)) })
	return keys[:min(mostNamed, len(keys))]
}

func largestResources(load metrics) string {
	objects, total := load.byResource(objectsMetric), load.byResource(sizeMetric)
	maps.DeleteFunc(total, func(_ string, size float64) bool { return size <= 0 })
	var parts []string
	for _, name := range top(total) {
		parts = append(parts, fmt.Sprintf("%s (%.0f objects, about %.1f MB)", name, objects[name], total[name]/1e6))
	}
	// An API server that has just started measures one resource after another.
	if maps.DeleteFunc(objects, func(name string, n float64) bool { return n == 0 || total[name] > 0 }); len(parts) > 0 && len(objects) > 0 {
		parts = append(parts, "or others that are not measured yet, such as "+top(objects)[0])
	}
	return cmp.Or(strings.Join(parts, ", "), "not measured yet")
}

// busiestClients samples the requests that flow control holds. It returns "" unless requests wait, are slow or are rejected meanwhile.
func busiestClients(ctx context.Context, api rest.Interface, before metrics) string {
	if before.sum(queuedMetric) == 0 && before.sum(rejectedMetric) == 0 && before.sum(runningMetric) < slowRequests {
		return ""
	}
	seats, waiting := map[string]float64{}, 0
	tick := time.NewTicker(samplePeriod)
	defer tick.Stop()
	for range requestSamples {
		dump, err := api.Get().AbsPath("/debug/api_priority_and_fairness/dump_requests").Param("includeRequestDetails", "1").DoRaw(ctx)
		if err != nil {
			break
		}
		if countSeats(string(dump), seats) {
			waiting++
		}
		<-tick.C
	}
	after, _ := readLoad(ctx, api) // Without it, only the queues count.
	if 2*waiting < requestSamples && after.sum(rejectedMetric) <= before.sum(rejectedMetric) {
		return ""
	}
	var all float64
	for _, n := range seats {
		all += n
	}
	var parts []string
	for _, client := range top(seats) {
		parts = append(parts, fmt.Sprintf("%s (%.0f%% of the load)", client, 100*seats[client]/all))
	}
	return cmp.Or(strings.Join(parts, ", "), "unknown")
}

// countSeats adds the seats in a dump of flow control to each client, and reports whether requests wait in a queue or are slow.
func countSeats(dump string, seats map[string]float64) (waits bool) {
	var columns []string
	var arrivals []time.Time
	var now time.Time // on the server; the newest request is the one for the dump
	table := csv.NewReader(strings.NewReader(dump))
	table.FieldsPerRecord, table.TrimLeadingSpace, table.LazyQuotes = -1, true, true
	rows, _ := table.ReadAll() // With these settings, all text is valid.
	for _, fields := range rows {
		if columns == nil {
			columns = fields
			continue
		}
		get := func(column string) string {
			if i := slices.Index(columns, column); i >= 0 && i < len(fields) {
				return fields[i]
			}
			return ""
		}
		arrived, _ := time.Parse(time.RFC3339Nano, get("ArriveTime")) // The rows of idle priority levels have none, and no seats.
		if arrived.After(now) {
			now = arrived
		}
		n, err := strconv.ParseFloat(get("InitialSeats"), 64)
		if err != nil || get("PriorityLevelName") == "exempt" || strings.HasPrefix(get("APIPath"), "/debug/") {
			continue
		}
		seats[strings.TrimSpace(fmt.Sprintf("%s: %s %s", get("UserName"), get("Verb"), get("Resource")))] += n
		waits = waits || get("RequestIndexInQueue") != "-1"
		arrivals = append(arrivals, arrived)
	}
	return waits || len(slices.DeleteFunc(arrivals, func(t time.Time) bool { return now.Sub(t) < slowAge })) >= slowRequests
}
