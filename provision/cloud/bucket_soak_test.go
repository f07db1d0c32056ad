//go:build soak

package cloud

import (
	"net/http"
	"strings"
	"testing"

	"clusterctl/e2e/standin/buckettest"
)

// TestStateInABucket keeps the engine's state on an S3 server.
func TestStateInABucket(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	server := buckettest.Start(t, "../../e2e/standin/s3")
	put := func(name string, data []byte) { send(t, http.MethodPut, server+"/"+buckettest.Bucket+"/"+name, data) }
	newBench(t, awsCase()).livesIn(t, "s3://"+buckettest.Bucket+"/engine?region=us-east-1&endpoint="+strings.TrimPrefix(server, "http://")+"&disableSSL=true&s3ForcePathStyle=true", put)
}
