package credentials

import (
	"fmt"
	"strings"
	"testing"

	"ticketing/test/kit/secretfiles"
)

func TestServersAndClientsReadASecretFileAlike(t *testing.T) {
	f := newFolder(t)
	for _, c := range secretfiles.Read("../../client/testdata/secrets.txt") {
		path := f.write("secret", c.Contents)
		sent, clientErr := ClientSecret(path)
		accepted, serverErr := Secrets("--secrets", path)
		if c.Error != "" {
			if !strings.Contains(fmt.Sprint(clientErr), c.Error) || !strings.Contains(fmt.Sprint(serverErr), c.Error) {
				t.Errorf("%s: the client says %v, and the server %v", c.Line, clientErr, serverErr)
			}
		} else if string(sent) != c.Secret || serverErr != nil || !IsOneOf(sent, accepted.Get()) {
			t.Errorf("%s: the client sends %q, with the errors %v and %v", c.Line, sent, clientErr, serverErr)
		}
	}
}

func TestASecretFileWithoutAnEndIsRefused(t *testing.T) {
	if _, err := ClientSecret("/dev/zero"); !strings.Contains(fmt.Sprint(err), "too large") {
		t.Errorf("got %v", err)
	}
}
