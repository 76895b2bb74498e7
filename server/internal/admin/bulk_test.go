package admin

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/internal/api"
)

// releasing returns a handler whose bulk releases have two slices, and call between in the middle.
func releasing(secret *string, between func()) http.Handler {
	release := func(_ context.Context, _ Selection, proceed func(api.BulkProgress) error) (progress api.BulkProgress, err error) {
		if err := proceed(progress); err != nil {
			return progress, err
		}
		progress.Released++
		between()
		return progress, proceed(progress)
	}
	return Handler(Config{Source: Source{ReleaseBulk: release}, Secrets: func() [][]byte { return [][]byte{[]byte(*secret)} }})
}

func TestABulkReleaseStopsWhenItsSecretIsRevoked(t *testing.T) {
	secret := "secret"
	_, body := do(releasing(&secret, func() { secret = "another" }), change("/locks/bulk-release?prefix=k"))
	if !strings.Contains(body, `{"released":1,"denied":0,"done":false,"error":"the server's secrets`) {
		t.Error(body)
	}
}

func TestOnlySoManyBulkReleasesRunAtATime(t *testing.T) {
	var h http.Handler
	running, refused := 0, 0
	h = releasing(new("secret"), func() {
		if running++; running > bulkReleasesMax {
			t.Fatal("one too many has begun")
		}
		if code, _ := do(h, change("/locks/bulk-release?prefix=k")); code == http.StatusServiceUnavailable {
			refused++
		}
		running--
	})
	for range 2 { // the places are given back
		if code, body := do(h, change("/locks/bulk-release?prefix=k")); code != http.StatusOK {
			t.Errorf("%d, %q", code, body)
		}
	}
	if refused != 2 {
		t.Errorf("%d were refused", refused)
	}
}

// A preview walks the whole table, so any limit on its time would be one on the size of a leak.
func TestAPreviewTakesAsLongAsItsCallerWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		preview := func(ctx context.Context, _ Selection) (api.BulkPreview, error) {
			time.Sleep(time.Hour)
			return api.BulkPreview{}, ctx.Err()
		}
		r := change("/locks/bulk-release?prefix=k")
		r.Method = http.MethodGet
		if code, body := do(Handler(Config{Source: Source{PreviewBulk: preview}, Secrets: func() [][]byte { return [][]byte{[]byte("secret")} }}), r); code != http.StatusOK {
			t.Errorf("%d, %q", code, body)
		}
	})
}

func TestABulkReleaseCannotBeCausedByAnotherSite(t *testing.T) {
	r := change("/locks/bulk-release?prefix=k")
	r.Header.Del(api.ChangeHeader)
	if code, body := do(releasing(new("secret"), func() { t.Error("it has begun") }), r); code != http.StatusForbidden {
		t.Errorf("%d, %q", code, body)
	}
}
