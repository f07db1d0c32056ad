package resource

// TrialRecord is the path of a one-line file on a host with a change that was not confirmed. It has the fields of a
// Trial, separated by tabs.
const TrialRecord = "/var/lib/clusterctl/unconfirmed-change"

// TrialState says what became of an unconfirmed change.
type TrialState string

// The states of an unconfirmed change.
const (
	TrialPending    TrialState = "pending"     // the host's timer is armed, or its rollback is running
	TrialRolledBack TrialState = "rolled-back" // the previous settings are back
	TrialStuck      TrialState = "failed"      // a step of the rollback failed
)

// Trial is a change of a host that was not confirmed. The zero value means that there is none.
type Trial struct {
	State  TrialState
	Since  string // when the state began, in UTC
	Change string
}
