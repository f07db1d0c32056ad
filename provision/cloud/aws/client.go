package aws

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	transport "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"clusterctl/provision/cloud/account"
	"clusterctl/provision/spec"
)

// client sends signed requests to EC2, IAM and Service Quotas. The generated EC2 client takes minutes to compile.
type client struct {
	config sdk.Config
	getenv func(string) string
	// defaultTags are the only tags that the plugin gives a volume at launch.
	defaultTags map[string]string
}

// apiError is an error response of AWS.
type apiError struct {
	Code    string `json:"__type"`
	Message string `json:"message"`
}

func (e *apiError) Error() string { return fmt.Sprintf("%s: %.200q", e.Code, e.Message) }

// errorCode returns "" unless err is an error response.
func errorCode(err error) string {
	if response, ok := errors.AsType[*apiError](err); ok {
		return response.Code
	}
	return ""
}

// Connect finds the credentials that the plugin uses. getenv reads the plugin's environment.
func Connect(ctx context.Context, s *spec.Cluster, getenv func(string) string) (account.Client, error) {
	if strings.EqualFold(getenv("AWS_USE_FIPS_ENDPOINT"), "true") {
		return nil, errors.New("FIPS endpoints are not supported")
	}
	options := []func(*config.LoadOptions) error{config.WithRegion(s.Spec.Provider.AWS.Region), config.WithHTTPClient(transport.NewBuildableClient())}
	if id := getenv("AWS_ACCESS_KEY_ID"); id != "" {
		options = append(options, config.WithCredentialsProvider(credentials.NewStaticCredentialsProvider(id, getenv("AWS_SECRET_ACCESS_KEY"), getenv("AWS_SESSION_TOKEN"))))
	}
	loaded, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil {
		return nil, fmt.Errorf("cannot load the AWS configuration: %w", err)
	}
	return &client{loaded, getenv, s.Spec.Provider.AWS.Tags}, nil
}

// endpoint returns the URL of a service, and the region that signs its requests. IAM has one endpoint for each partition.
func (c *client) endpoint(service string) (address, region string) {
	switch in := partition(c.config.Region); {
	case service == "iam" && in == "aws-cn":
		return "https://iam.cn-north-1.amazonaws.com.cn", "cn-north-1"
	case service == "iam" && in == "aws-us-gov":
		return "https://iam.us-gov.amazonaws.com", "us-gov-west-1"
	case service == "iam":
		return "https://iam.amazonaws.com", "us-east-1"
	case in == "aws-cn":
		return "https://" + service + "." + c.config.Region + ".amazonaws.com.cn", c.config.Region
	}
	return "https://" + service + "." + c.config.Region + ".amazonaws.com", c.config.Region
}

// post returns the body of a successful response. variable is the name of the service's endpoint override.
func (c *client) post(ctx context.Context, service, variable string, header http.Header, body []byte) ([]byte, error) {
	endpoint, region := c.endpoint(service)
	endpoint = cmp.Or(c.getenv(variable), c.getenv("AWS_ENDPOINT_URL"), sdk.ToString(c.config.BaseEndpoint), endpoint)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = header
	key, err := c.config.Credentials.Retrieve(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot get AWS credentials: %w", err)
	}
	if err := signer.NewSigner().SignHTTP(ctx, key, request, fmt.Sprintf("%x", sha256.Sum256(body)), service, region, time.Now()); err != nil {
		return nil, err
	}
	response, err := c.config.HTTPClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	data, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode == http.StatusOK {
		return data, err
	}
	failure := &apiError{Code: response.Status}
	query := struct {
		EC2 *apiError `xml:"Errors>Error"`
		IAM *apiError `xml:"Error"`
	}{failure, failure}
	if xml.Unmarshal(data, &query) != nil {
		_ = json.Unmarshal(data, failure) // The status remains if the body is neither.
	}
	return nil, failure
}

// ec2 calls an action of the Query API, and decodes each page of the response into out. Slices in out accumulate.
func (c *client) ec2(ctx context.Context, action string, params url.Values, out any) error {
	params.Set("Action", action)
	params.Set("Version", "2016-11-15")
	for {
		data, err := c.post(ctx, "ec2", "AWS_ENDPOINT_URL_EC2", http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, []byte(params.Encode()))
		if err != nil {
			return err
		}
		var page struct {
			NextToken string `xml:"nextToken"`
		}
		if err := errors.Join(xml.Unmarshal(data, out), xml.Unmarshal(data, &page)); err != nil || page.NextToken == "" {
			return err
		}
		params.Set("NextToken", page.NextToken)
	}
}

// iam calls an action of IAM's Query API, and discards the response.
func (c *client) iam(ctx context.Context, action string, params url.Values) error {
	params.Set("Action", action)
	params.Set("Version", "2010-05-08")
	_, err := c.post(ctx, "iam", "AWS_ENDPOINT_URL_IAM", http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, []byte(params.Encode()))
	return err
}

// filters returns the parameters for pairs of a filter's name and value.
func filters(pairs ...string) url.Values {
	params := url.Values{}
	for i := range len(pairs) / 2 {
		params.Set(fmt.Sprintf("Filter.%d.Name", i+1), pairs[2*i])
		params.Set(fmt.Sprintf("Filter.%d.Value.1", i+1), pairs[2*i+1])
	}
	return params
}

// Console returns the output that EC2 last buffered.
func (c *client) Console(ctx context.Context, id string) (string, error) {
	var out struct {
		Output string `xml:"output"`
	}
	if err := c.ec2(ctx, "GetConsoleOutput", url.Values{"InstanceId": {id}}, &out); err != nil {
		return "", err
	}
	text, err := base64.StdEncoding.DecodeString(strings.TrimSpace(out.Output))
	return string(text), err
}
