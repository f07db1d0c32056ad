package spec

import "testing"

func TestStateURLRoundTrip(t *testing.T) {
	want := Bucket{Bucket: "states", Prefix: "team a/dev?", Endpoint: "http://[::1]:9000", Region: "eu-west-1", CAPath: "pki/s3 ca.crt"}
	if got, err := ParseStateURL(want.URL(), "dev"); err != nil || *got != want {
		t.Errorf("%s is read as %+v, error %v", want.URL(), got, err)
	}
}

func TestStateURLHasTheDefaultsOfTheSpec(t *testing.T) {
	got, err := ParseStateURL("s3://states", "dev")
	if want := "s3://states/clusterctl/dev?endpoint=https://s3.amazonaws.com"; err != nil || got.URL() != want {
		t.Errorf("got %+v, error %v, want %s", got, err, want)
	}
}

func TestStateURLRejectsInvalidInput(t *testing.T) {
	for _, text := range []string{"", "states", "gs://states", "s3://key:secret@states", "s3://states?regoin=x", "s3://states?endpoint=s3.example.com"} {
		if got, err := ParseStateURL(text, "dev"); err == nil {
			t.Errorf("%q is read as %+v", text, got)
		}
	}
}
