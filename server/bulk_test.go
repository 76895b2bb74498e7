package server

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/proto"
)

const bulkPath = "/locks/bulk-release?"

// hold takes each key, or each set of keys with spaces between them, and returns the last token.
func (s *testServer) hold(grants ...string) (token uint64) {
	s.t.Helper()
	c := s.connect()
	for _, keys := range grants {
		got := must(s.t)(c.Ask(proto.AppendAcquireExtended(nil, &proto.Request{LeaseMillis: 600_000, Owner: s.status().LastToken + 1, Keys: []byte(keys)})))
		if token = got.Token; got.Op != 'A' {
			s.t.Fatalf("%s: %v", keys, got)
		}
	}
	return token
}

func (s *testServer) wantHeld(want string) {
	s.t.Helper()
	var keys []string
	for _, l := range getJSON[[]api.Lock](s, "/locks") {
		keys = append(keys, l.Key)
	}
	if got := strings.Join(keys, " "); got != want {
		s.t.Errorf("held are %q, want %q", got, want)
	}
}

func TestABulkReleaseEndsWhatItsPreviewHasShown(t *testing.T) {
	s := start(t, onDisk(t))
	last := s.hold("job/1", "other", "a job/2 job/3 z", "job/shared", "job/shared", "jobless", "b c")
	p := getJSON[api.BulkPreview](s, bulkPath+"prefix=job/")
	if len(p.Oldest) != 4 || p.Oldest[1].Key != "job/2" {
		t.Errorf("the oldest are %+v", p.Oldest)
	}
	if want := (api.BulkPreview{UpTo: last, Grants: 4, Names: map[string]int{"": 4}, OtherKeys: 2, Oldest: p.Oldest}); !reflect.DeepEqual(p, want) {
		t.Errorf("got %+v, want %+v", p, want)
	}
	s.hold("job/later")
	for _, released := range []int{4, 0} {
		code, body := s.post(fmt.Sprint(bulkPath, "prefix=job/&up_to=", p.UpTo))
		if code != http.StatusOK || !strings.HasSuffix(body, fmt.Sprintf(`{"released":%d,"denied":0,"done":true}`+"\n", released)) {
			t.Errorf("%d, %q", code, body)
		}
		s.wantHeld("other jobless b c job/later")
	}
	for _, want := range []string{fmt.Sprintf(`msg="bulk forced release" prefix=job/ name="" up_to=%d by=127.0.0.1:`, last), "is done", "released=4"} {
		if log := s.logged(); !strings.Contains(log, want) {
			t.Errorf("no %q in\n%s", want, log)
		}
	}
}

// Otherwise it would go on for as long as the key has waiters.
func TestABulkReleaseSparesTheGrantsThatItCauses(t *testing.T) {
	for _, upTo := range []string{"", "&up_to=18446744073709551615"} {
		s := start(t, inMemory())
		s.hold("job/1")
		next := s.connect()
		if _, err := next.Write(acquire(600, 600, 8, "job/1")); err != nil {
			t.Fatal(err)
		}
		s.awaitWaiters(1)
		last := s.status().LastToken
		s.post(bulkPath + "prefix=job/" + upTo)
		got := must(t)(next.Next())
		if got := must(t)(next.Ask(releaseFrame(got.Token, "job/1"))); got.Op != 'R' || !strings.Contains(s.logged(), fmt.Sprint("up_to=", last)) {
			t.Errorf("the next holder's release: %v; log:\n%s", got, s.logged())
		}
	}
}

func TestAnEmptyOrUnreadableSelectorSelectsNothing(t *testing.T) {
	s := start(t, inMemory())
	s.hold("k")
	for _, query := range []string{
		"", "prefix", "prefix=", "secret_name=", "prefix=k&secret_name=", "prefix=&secret_name=a", "prefix=%", "prefix=k;", "prefix=%ff", "prefix=+",
		"prefix=k%0a", "prefix=" + strings.Repeat("k", 129), "prefix=k&prefix=", "prefx=k", "prefix=k&secret-name=a", "prefix=k&key=k", "secret_name=a,b",
		"secret_name=*", "up_to=1", "prefix=k&up_to=", "prefix=k&up_to=0", "prefix=k&up_to=-1", "prefix=k&up_to=x",
	} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			if code, body := s.call(method, bulkPath+query); code != http.StatusBadRequest {
				t.Errorf("%s %s: %d, %q", method, query, code, body)
			}
		}
	}
	s.wantHeld("k")
}

func TestNoBulkReleaseWithoutItsAuditLine(t *testing.T) {
	s := start(t, inMemory())
	s.log.full.Store(true)
	s.hold("k")
	if code, body := s.post(bulkPath + "prefix=k"); code != http.StatusServiceUnavailable || !strings.Contains(body, "audit log") {
		t.Errorf("%d, %q", code, body)
	}
	s.wantHeld("k")
}
