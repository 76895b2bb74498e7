package external

import (
	"net/http"
	"net/url"
	"testing"

	"ticketing/internal/connection"
)

func TestTheSecretsOfAFolderAreNotSentInClear(t *testing.T) {
	for want, folder := range map[string]connection.Folder{
		"the admin secret of --secrets-dir":  {HTTPS: true, GivesAdminSecret: true},
		"the client secret of --secrets-dir": {HTTPS: true, GivesClientSecret: true},
	} {
		a, err := newAttacher(Options{Folder: folder})
		if err != nil {
			t.Fatal(err)
		}
		a.hasRightsFile, a.cluster.Secret = true, []byte("client")
		if folder.GivesAdminSecret {
			a.adminSecret = []byte("admin")
		}
		a.cluster.admin.Do = func(r *http.Request) (*http.Response, error) {
			t.Errorf("%s was asked", r.URL)
			return nil, http.ErrAbortHandler
		}
		_, err = a.status(t.Context(), url.URL{Scheme: "http", Host: "a.example:5280"})
		wantError(t, err, want)
	}
}
