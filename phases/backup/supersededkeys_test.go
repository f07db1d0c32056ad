package backup

import (
	"maps"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

func TestRestoreNeedsNoKeyOfASupersededRevision(t *testing.T) {
	c := contents{encrypted: map[string]string{}}
	for _, revision := range [][2]string{
		{"rewritten", "k8s:enc:kms:v2:vault:data"}, {"deleted", "k8s:enc:kms:v2:vault:data"}, {"kept", "k8s:enc:aescbc:v1:old:data"},
		{"rewritten", "k8s:enc:secretbox:v1:new:data"}, {"deleted", ""},
	} {
		stored, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte("/registry/secrets/" + revision[0]), Value: []byte(revision[1])})
		if err == nil {
			err = c.add(stored)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if want := map[string]string{"/registry/secrets/rewritten": "new", "/registry/secrets/kept": "old"}; !maps.Equal(c.encrypted, want) {
		t.Errorf("got %v, want %v", c.encrypted, want)
	}
}
