package kubeadm

import (
	"iter"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/components/release"
	"clusterctl/provision/inventory"
)

// flags are a component's flags, by name.
type flags map[string]string

// listFlag matches the flags that collect their values when they are repeated. Of any other flag, the last value applies.
var listFlag = regexp.MustCompile(`^((en|dis)able-admission-plugins|allowed-unsafe-sysctls|api-audiences|authorization-mode|cluster-dns|controllers|` +
	`cors-allowed-origins|disabled-metrics|enforce-node-allocatable|etcd-servers(-overrides)?|eviction-(hard|soft|soft-grace-period|minimum-reclaim)|feature-gates|` +
	`(kube|qos|system)-reserved|kubelet-preferred-address-types|node-labels|oidc-(required-claim|signing-algs)|\w+-manager-policy-options|` +
	`requestheader-(allowed-names|extra-headers-prefix|\w+-headers)|runtime-config|service-account-(issuer|key-file)|tls-cipher-suites|watch-cache-sizes)$`)

// booleanFlag matches flags for which 1, 0, t and f are booleans.
var booleanFlag = regexp.MustCompile(`^(enable-.*|.*-(auth|automatic-reload|check|profiling|auto-tls)|allocate-node-cidrs|allow-privileged|authentication-token-webhook|auto-tls|` +
	`cgroups-per-qos|configure-cloud-routes|fail-swap-on|leader-elect|profiling|rotate-.*|service-account-(extend-token-expiration|lookup)|shutdown-send-retry-after|use-service-account-credentials)$`)

// eachFlag yields the names and values of a command line.
func eachFlag(args []string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for i, arg := range args {
			if !strings.HasPrefix(arg, "-") {
				continue
			}
			name, value, assigned := strings.Cut(strings.TrimLeft(arg, "-"), "=")
			if !assigned {
				value = "true"
				if i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") {
					value = args[i+1]
				}
			}
			name = strings.ReplaceAll(name, "_", "-")
			if on, err := strconv.ParseBool(value); err == nil && (booleanFlag.MatchString(name) || len(value) > 1 && !strings.HasPrefix(name, "oidc-")) {
				value = strconv.FormatBool(on)
			}
			if !yield(name, value) {
				return
			}
		}
	}
}

func parseFlags(args []string) flags {
	out := flags{}
	for name, value := range eachFlag(args) {
		if earlier := out[name]; earlier != "" && earlier != value && listFlag.MatchString(name) {
			value = strings.TrimSuffix(earlier+","+value, ",")
		}
		out[name] = value
	}
	return out
}

// repeatedSuffix ends the name of the setting that holds the earlier values of a repeated flag.
const repeatedSuffix = " repeated"

// overridden returns a setting for each flag of which only the last of several values applies.
func overridden(args []string) map[string]string {
	out, last := map[string]string{}, parseFlags(args)
	for name, value := range eachFlag(args) {
		if value != last[name] && !listFlag.MatchString(name) {
			key := "--" + name + repeatedSuffix
			out[key] = strings.TrimPrefix(out[key]+" and "+value, " and ")
		}
	}
	return out
}

// commandLine returns the arguments of a process, from the item that holds its /proc/PID/cmdline.
func (m *Machine) commandLine(item string) []string {
	return strings.FieldsFunc(string(m.Files[item]), func(r rune) bool { return r == 0 })
}

// take removes a flag and returns its value.
func (f flags) take(name string) string {
	defer delete(f, name)
	return f[name]
}

// omit removes the flags that have one of the listed values. The others remain, to be carried over or refused.
func (f flags) omit(defaults map[string][]string) {
	maps.DeleteFunc(f, func(name, value string) bool { return slices.Contains(defaults[name], value) })
}

// effective returns a component's flags as settings, with upstream's defaults filled in.
func (f flags) effective(component, version string) map[string]string {
	all := upstreamDefaults(component, version, f)
	maps.Copy(all, f)
	out := map[string]string{}
	for name, value := range all {
		items := strings.Split(value, ",")
		if name == "disable-admission-plugins" { // The first two are off by default, and the spec's level replaces the third.
			items = slices.DeleteFunc(items, func(p string) bool {
				return p == "DenyServiceExternalIPs" || p == "EventRateLimit" || p == "PodSecurity"
			})
		}
		if strings.HasSuffix(name, "-admission-plugins") || strings.HasSuffix(name, "-urls") || name == "etcd-servers" || name == "authorization-mode" {
			items = slices.Compact(slices.Sorted(slices.Values(items))) // The order has no effect.
		}
		if name == "root-dir" {
			items = []string{path.Clean(value)}
		}
		out["--"+name] = strings.Join(items, ",")
	}
	return out
}

// upstreamDefaults returns the defaults of flags that only one of kubeadm and clusterctl sets. Both run the same
// version, so a flag that neither sets cannot differ. A flag that is missing here is reported.
func upstreamDefaults(component, version string, set flags) flags {
	controller := flags{"bind-address": "0.0.0.0", "leader-elect": "true", "leader-elect-lease-duration": "15s", "profiling": "true"}
	switch component {
	case apiServer:
		out := flags{
			"anonymous-auth": "true", "api-audiences": set["service-account-issuer"], "audit-log-maxsize": "100", "bind-address": "0.0.0.0",
			"authentication-token-webhook-cache-ttl": "2m", "authentication-token-webhook-version": "v1beta1", "enable-bootstrap-token-auth": "false",
			"etcd-prefix": "/registry", "profiling": "true", "secure-port": "6443", "service-account-extend-token-expiration": "true",
			"service-node-port-range": "30000-32767", "shutdown-send-retry-after": "false", "storage-backend": "etcd3",
		}
		if set["audit-log-path"] != "" {
			maps.Copy(out, auditRetention(version))
		}
		return out
	case controllerManager:
		maps.Copy(controller, flags{"secure-port": "10257", "terminated-pod-gc-threshold": "12500"})
		switch ranges := set["service-cluster-ip-range"] + set["cluster-cidr"]; {
		case strings.Contains(ranges, ","):
			maps.Copy(controller, flags{"node-cidr-mask-size-ipv4": "24", "node-cidr-mask-size-ipv6": "64"})
		case strings.Contains(ranges, ":"):
			controller["node-cidr-mask-size"] = "64"
		default:
			controller["node-cidr-mask-size"] = "24"
		}
		return controller
	case scheduler:
		controller["secure-port"] = "10259"
		return controller
	case etcd:
		return flags{"log-level": "info", "quota-backend-bytes": "2147483648", "snapshot-count": "10000", "strict-reconfig-check": "true"}
	case "kubelet":
		return flags{"root-dir": inventory.DefaultKubeletDir}
	}
	return flags{}
}

// auditRetention returns upstream's defaults for the retention of audit logs. Before Kubernetes 1.36, it was unlimited.
func auditRetention(version string) flags {
	if release.Before(version, 36) {
		return flags{"audit-log-maxage": "0", "audit-log-maxbackup": "0"}
	}
	return flags{"audit-log-maxage": "366", "audit-log-maxbackup": "100"}
}
