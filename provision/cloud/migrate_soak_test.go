//go:build soak

package cloud

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/standin/buckettest"
)

func TestPulumiStateMovesToABackend(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	server := buckettest.Start(t, "../../e2e/standin/s3")
	b := newBench(t, awsCase())
	b.ensure(b.cluster(1, 1, ""))
	s := b.cluster(1, 1, "backend: 's3://"+buckettest.Bucket+"/engine?region=us-east-1&endpoint="+strings.TrimPrefix(server, "http://")+"&disableSSL=true&s3ForcePathStyle=true'")
	directory := filepath.Join(b.dir, "state", "pulumi", "state")
	stack := filepath.Join(directory, ".pulumi", "stacks", "clusterctl", "dev.json")
	original, err := os.ReadFile(stack)
	if err != nil {
		t.Fatal(err)
	}
	putLocal := func(text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(stack), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(stack, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	move := func(keepDestination, want bool, refusal string) {
		t.Helper()
		moved, err := b.MoveState(t.Context(), s, keepDestination)
		if moved != want || (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Fatalf("moved %v, error %v; want %v, %q", moved, err, want, refusal)
		}
		if _, err := os.Stat(stack); (err == nil) != (refusal != "") {
			t.Fatalf("local stack: %v", err)
		}
	}

	if moved, err := b.MoveState(t.Context(), b.cluster(1, 1, "backend: 'file://"+directory+"/'"), false); moved || err != nil {
		t.Fatalf("the state was moved onto itself: %v, %v", moved, err)
	}
	if err := b.CheckStateLocation(t.Context(), s); err == nil || !strings.Contains(err.Error(), "; move it: clusterctl state migrate SPEC") {
		t.Errorf("error %v", err)
	}
	pending := `"pending_operations": [{"type": "creating", "resource": {"urn": "urn:pulumi:dev::clusterctl::aws:ec2/vpc:Vpc::more", "type": "aws:ec2/vpc:Vpc", "custom": true}}], "resources":`
	putLocal(strings.Replace(string(original), `"resources":`, pending, 1))
	move(false, false, `; remove the backend from the spec and run "up" to finish them, then migrate`)

	putLocal(string(original))
	move(false, true, "")
	move(false, false, "")
	if plan := b.changes(s); len(plan) > 0 {
		t.Errorf("plan after the move: %q", plan)
	}

	putLocal(string(original)) // as if the command had been killed after the copy
	move(false, true, "")

	putLocal(strings.ReplaceAll(string(original), `"dev-web-1"`, `"dev-web-9"`))
	move(false, false, "; if it is this cluster's current stack, delete the local one: clusterctl state migrate SPEC --keep-destination")
	move(true, true, "")
	if plan := b.changes(s); len(plan) > 0 {
		t.Errorf("plan after the conflict: %q", plan)
	}
}
