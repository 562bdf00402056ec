package external

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// maxResponse limits the bytes that are read of a response.
const maxResponse = 4 << 20

// exchange sends a request with a JSON body, or without a body if that is empty. Its errors do not
// contain the URL, whose path or query can contain a key.
func exchange(ctx context.Context, client *http.Client, method, address, body string) (status int, answer []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
	if err != nil {
		return 0, nil, withoutURL(err)
	}
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Accept", "application/json, */*")
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, nil, withoutURL(err)
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(response.Body, maxResponse))
	if err != nil {
		return 0, nil, fmt.Errorf("read the response: %w", err)
	}
	return response.StatusCode, answer, nil
}

func withoutURL(err error) error {
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return failure.Err
	}
	return err
}

// statusError describes the status of a response. It omits the body, which can repeat credentials.
func statusError(code int) error {
	return fmt.Errorf("the response has the status %d %s", code, http.StatusText(code))
}

func decode(body []byte, into any) error {
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("decode the response as JSON: %w", err)
	}
	return nil
}
