package engine

import (
	"errors"
	"regexp"
	"slices"
	"strings"
)

// transientText matches the errors that the clouds document as temporary. Pulumi passes on only their text.
var transientText = regexp.MustCompile(strings.Join([]string{
	// Amazon EC2 Developer Guide: "Error codes", "Request throttling" and "Eventual consistency".
	`api error (InternalError|InternalFailure|RequestLimitExceeded|ServerInternal|ServiceUnavailable|Throttling|Unavailable)\b`,
	`api error Invalid(Group|InstanceID)\.NotFound`,
	`Invalid IAM Instance Profile`, // IAM is eventually consistent.
	// Google Cloud IAM: "Retry failed requests". A new service account is not visible everywhere at once.
	`googleapi: Error (429|50[0234])\b`,
	`, (rateLimitExceeded|resourceNotReady)\b`,
	`Service account \S+ does not exist`,     // in an IAM policy
	`of type 'serviceAccount' was not found`, // for an instance
}, "|"))

// Transient reports whether an operation failed only for reasons that a repetition may not meet.
func Transient(err error) bool {
	failed, ok := errors.AsType[*FailedError](err)
	return ok && !slices.ContainsFunc(failed.Problems, func(text string) bool { return !transientText.MatchString(text) })
}
