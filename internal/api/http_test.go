package api

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/iotest"
)

// answeredBy returns a client whose requests go straight to handler.
func answeredBy(secret string, handler http.HandlerFunc) HTTPClient {
	return HTTPClient{Secret: secret, Do: func(r *http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		handler(w, r)
		return w.Result(), nil
	}}
}

func TestRequestsCarryTheSecretAndChangesTheirHeader(t *testing.T) {
	echo := func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header["Authorization"], r.Header[ChangeHeader])
	}
	for _, c := range []struct{ method, secret, want string }{
		{http.MethodGet, "", "[] []"},
		{http.MethodGet, "boss", "[Bearer boss] []"},
		{http.MethodPost, "", "[] [1]"},
	} {
		if got, err := answeredBy(c.secret, echo).Ask(t.Context(), c.method, "http://a:1/"); err != nil || string(got) != c.want {
			t.Errorf("%s with the secret %q sent %s, want %s; error: %v", c.method, c.secret, got, c.want, err)
		}
	}
}

func TestARefusalBecomesAResponseError(t *testing.T) {
	for challenge, takesClientSecrets := range map[string]bool{"Bearer": false, SecretsChallenge: true} {
		err := answeredBy("", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("WWW-Authenticate", challenge)
			http.Error(w, "who are you?", http.StatusUnauthorized)
		}).GetJSON(t.Context(), "http://a:1/status", new(Status))
		got, ok := errors.AsType[ResponseError](err)
		if !ok || got.Code != http.StatusUnauthorized || got.TakesClientSecrets != takesClientSecrets ||
			got.Error() != "a:1: 401 Unauthorized: who are you?" {
			t.Errorf("with the challenge %s: %#v", challenge, err)
		}
	}
}

func TestABodyThatBreaksOffIsAnError(t *testing.T) {
	for _, code := range []int{http.StatusOK, http.StatusConflict} {
		c := HTTPClient{Do: func(*http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: code, Body: io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))}, nil
		}}
		if _, err := c.Ask(t.Context(), http.MethodGet, "http://a:1/"); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("after a %d: %v", code, err)
		}
	}
}
