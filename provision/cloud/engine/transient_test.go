package engine

import (
	"errors"
	"testing"
)

func TestOnlyTemporaryErrorsAreTransient(t *testing.T) {
	const throttled, quota = "cp-1: creating EC2 Instance: api error RequestLimitExceeded: slow down", "cp-2: api error VcpuLimitExceeded: over the limit"
	for text, want := range map[string]bool{
		throttled: true, quota: false,
		"api error InvalidParameterValue: Invalid IAM Instance Profile name":                 true,
		"api error InvalidGroup.NotFound: sg-1":                                              true,
		"api error InsufficientInstanceCapacity: no room":                                    false,
		"googleapi: Error 400: Service account a@p.iam.gserviceaccount.com does not exist.":  true,
		"googleapi: Error 400: The resource 'networks/dev' is not ready, resourceNotReady":   true,
		"The resource 'a@p.iam.gserviceaccount.com' of type 'serviceAccount' was not found.": true,
		"googleapi: Error 404: The resource 'networks/dev' was not found, notFound":          false,
		"googleapi: Error 403: Rate Limit Exceeded, rateLimitExceeded":                       true,
		"api error ServerInternal: try again":                                                true,
		"googleapi: Error 503: try later, backendError":                                      true,
		"googleapi: Error 403: Quota 'CPUS' exceeded, quotaExceeded":                         false,
	} {
		if got := Transient(&FailedError{Problems: []string{text}}); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
	for _, err := range []error{nil, errors.New(throttled), &FailedError{Problems: []string{throttled, quota}}} {
		if Transient(err) {
			t.Errorf("%v is transient", err)
		}
	}
}
