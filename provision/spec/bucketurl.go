package spec

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// BucketURLSyntax is the form of a bucket's URL, for help texts.
const BucketURLSyntax = "s3://BUCKET[/PREFIX][?endpoint=URL&region=REGION&caPath=FILE]"

// urlParameters maps the query parameters of a bucket's URL to its fields.
func (b *Bucket) urlParameters() map[string]*string {
	return map[string]*string{"endpoint": &b.Endpoint, "region": &b.Region, "caPath": &b.CAPath}
}

// URL returns the bucket in the form that ParseStateURL reads.
func (b *Bucket) URL() string {
	query := url.Values{}
	for name, value := range b.urlParameters() {
		if *value != "" {
			query.Set(name, *value)
		}
	}
	readable := strings.NewReplacer("%3A", ":", "%2F", "/").Replace(query.Encode())
	return (&url.URL{Scheme: "s3", Host: b.Bucket, Path: "/" + strings.TrimSuffix(b.Prefix, "/"), RawQuery: readable}).String()
}

// ParseStateURL reads the location of a cluster's state. Omitted parts have the defaults of spec.state.s3.
func ParseStateURL(text, cluster string) (*Bucket, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "s3" || u.User != nil || !bucketName.MatchString(u.Host) {
		return nil, errors.New("expected " + BucketURLSyntax)
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, err
	}
	b := &Bucket{Bucket: u.Host, Prefix: strings.Trim(u.Path, "/")}
	for name := range query {
		field, known := b.urlParameters()[name]
		if !known {
			return nil, fmt.Errorf("unknown parameter %q: expected %s", name, BucketURLSyntax)
		}
		*field = query.Get(name)
	}
	b.setDefaults("clusterctl/" + cluster)
	if server, err := url.Parse(b.Endpoint); err != nil || server.Host == "" || server.User != nil || server.Scheme != "https" && server.Scheme != "http" {
		return nil, errors.New("the endpoint must be an http or https URL without credentials")
	}
	return b, nil
}
