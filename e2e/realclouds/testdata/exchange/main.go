// Command exchange gets credentials from the AWS SDK's default chain, and prints the result with its token's header.
// With an argument, it repeats that every second.
package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/config"
)

func exchange(ctx context.Context) string {
	// Idle connections of earlier exchanges would exhaust the file descriptors of the test's socket proxy.
	settings, err := config.LoadDefaultConfig(ctx, config.WithHTTPClient(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}))
	if err == nil {
		_, err = settings.Credentials.Retrieve(ctx)
	}
	if err != nil {
		return "refused " + err.Error()
	}
	token, err := os.ReadFile(os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"))
	if err != nil {
		return err.Error()
	}
	header, _, _ := strings.Cut(string(token), ".")
	return "granted " + header
}

func main() {
	for tick := time.Tick(time.Second); ; <-tick {
		if fmt.Println(exchange(context.Background())); len(os.Args) == 1 {
			return
		}
	}
}
