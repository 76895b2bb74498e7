package gateway

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"ticketing/client"
	"ticketing/proto"
	"ticketing/test/kit/fuzzseed"
)

const fuzzBoundary = "------------------------d74496d66958873e"

var bodyTypes = []string{formType, "application/json", "multipart/form-data; boundary=" + fuzzBoundary, "text/plain"}

// parseChecked requires valid parameters, or an error that blames the caller.
func parseChecked(t *testing.T, rt *route, query, contentType string, body io.Reader) (params, bool) {
	p, err := rt.parse(&http.Request{URL: &url.URL{RawQuery: query}, Header: http.Header{"Content-Type": {contentType}}, Body: io.NopCloser(body)})
	if err != nil {
		if e, ok := errors.AsType[*callError](err); !ok || e.Code != badRequest.Code {
			t.Errorf("%s fails with %#v", rt.name, err)
		}
		return params{}, false
	}
	if !proto.ValidKey([]byte(p.key)) || p.lease < client.MinLease || max(p.lease, p.wait, p.after) > client.MaxLease || min(p.wait, p.after) < 0 ||
		p.limit < 0 || p.limit > proto.HoldersMax || p.shared && p.limit != 0 || len(p.abandoned) > abandonedMax {
		t.Errorf("%s accepts %+v", rt.name, p)
	}
	if keys := p.allKeys(); keys[0] != p.key || !slices.IsSorted(keys) || len(keys) > client.PoolKeysMax || p.take < 0 || p.take > min(len(keys), client.SetKeysMax) {
		t.Errorf("%s accepts the keys of %+v", rt.name, p)
	}
	return p, true
}

// FuzzParameters: a call means the same as a query, a form, a multipart form and JSON.
func FuzzParameters(f *testing.F) {
	for _, query := range fuzzseed.Queries(f, "/acquire|/renew|/release") {
		f.Add(query)
	}
	f.Add("key=%C3%A9&limit=1e1&wait=1d&call_id=" + strings.Repeat("a1", 16) + "&abandoned=" + strings.Repeat("0B", 16))
	f.Add("key=k&token=7&after=1.5")
	f.Add("keys=b&keys=a,c&keys=b&take=2&holder_id=pr+12&lease=1h")
	f.Fuzz(func(t *testing.T, query string) {
		values, err := url.ParseQuery(query)
		if err != nil || len(values) == 0 {
			return
		}
		for i := range routes {
			want, wantOK := parseChecked(t, &routes[i], query, "", http.NoBody)
			for contentType, body := range bodiesOf(values) {
				if len(body) > bodyMaxBytes {
					continue
				}
				if got, ok := parseChecked(t, &routes[i], "", contentType, bytes.NewReader(body)); ok != wantOK || !reflect.DeepEqual(got, want) {
					t.Errorf("%s?%s is %+v, %v, but the body %q is %+v, %v", routes[i].name, query, want, wantOK, body, got, ok)
				}
			}
		}
	})
}

// bodiesOf encodes values in each type of body that can express them.
func bodiesOf(values url.Values) map[string][]byte {
	var parts bytes.Buffer
	w := multipart.NewWriter(&parts)
	_ = w.SetBoundary(fuzzBoundary)
	object, fitsJSON, fitsParts := map[string]string{}, true, true
	for name, list := range values {
		object[name] = list[0]
		fitsJSON = fitsJSON && len(list) == 1 && utf8.ValidString(name) && utf8.ValidString(list[0])
		for _, value := range list {
			_ = w.WriteField(name, value)
			fitsParts = fitsParts && !strings.Contains(value, fuzzBoundary)
		}
	}
	_ = w.Close()
	bodies := map[string][]byte{bodyTypes[0]: []byte(values.Encode())}
	if fitsJSON {
		bodies[bodyTypes[1]], _ = json.Marshal(object)
	}
	if fitsParts {
		bodies[bodyTypes[2]] = parts.Bytes()
	}
	return bodies
}

// FuzzBody: a body means the same however it arrives, and a JSON one has the key that package json finds.
func FuzzBody(f *testing.F) {
	for i, contentType := range bodyTypes[:3] {
		f.Add(uint8(i), bodiesOf(url.Values{"key": {"a"}, "lease": {"1h"}, "note": {"first"}})[contentType])
	}
	f.Add(uint8(0), []byte(`{"key": "\ud83d\udd12", "wait": 1e-05, "shared": true, "limit": null, "note": "\ud83d", "abandoned": []}`))
	f.Add(uint8(1), []byte(`{"names":["my board","b"],"take":1,"holder_id":"pr-12","lease":60}`))
	f.Add(uint8(1), []byte(`{"key":"k","token":4611686018427387905,"key":"k"}`))
	f.Fuzz(func(t *testing.T, kind uint8, body []byte) {
		contentType := bodyTypes[int(kind)%len(bodyTypes)]
		for i := range routes {
			p, ok := parseChecked(t, &routes[i], "", contentType, bytes.NewReader(body))
			if split, _ := parseChecked(t, &routes[i], "", contentType, iotest.OneByteReader(bytes.NewReader(body))); !reflect.DeepEqual(split, p) {
				t.Errorf("%q is %+v, but byte by byte %+v", body, p, split)
			}
			var object map[string]any
			if ok && contentType == "application/json" {
				err := json.Unmarshal(body, &object)
				if key, isString := object["key"].(string); object == nil || isString && key != p.key {
					t.Errorf("%q has the key %q; package json says %v, %v", body, p.key, object, err)
				}
			}
		}
	})
}
