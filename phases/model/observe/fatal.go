package observe

// FatalPattern is an extended regular expression for the log line with which a component gives up: a Go panic, or the
// fatal entry of klog, zap, logrus or a command line parser.
const FatalPattern = `^(panic|fatal|fatal error|Error|containerd|SIG[A-Z]+): |^F[0-9]{4} |"level":"(fatal|panic)"|level=(fatal|panic)|"command failed"`
