package gateway

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"unicode/utf8"
)

const formType = "application/x-www-form-urlencoded"

// readValues merges the query and the body. It reads the body to its end, because only
// then does the server notice a caller that disconnects.
func readValues(r *http.Request) (url.Values, error) {
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, badRequest.errorf("invalid query: %v", err)
	}
	if r.Body == http.NoBody {
		return values, nil
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, bodyMaxBytes+1))
	if err != nil {
		return nil, badRequest.errorf("could not read the body: %v", err)
	}
	more, err := parseBody(r.Header.Get("Content-Type"), body)
	for name := range more {
		values[name] = append(values[name], more[name]...)
	}
	return values, err
}

func parseBody(contentType string, body []byte) (values url.Values, err error) {
	mediaType, options, _ := mime.ParseMediaType(contentType)
	switch {
	case len(body) == 0:
	case len(body) > bodyMaxBytes:
		return nil, bodyTooLarge.errorf("the body is longer than %d bytes", bodyMaxBytes)
	case mediaType == "application/json", mediaType == formType && body[0] == '{': // curl -d calls everything a form
		values, err = parseJSON(body)
	case mediaType == formType:
		values, err = url.ParseQuery(string(body))
	case mediaType == "multipart/form-data":
		values, err = parseMultipart(body, options["boundary"])
	default:
		return nil, unsupportedBody.errorf("Content-Type %.60q is neither a form nor JSON: use %s or application/json", contentType, formType)
	}
	if err != nil {
		return nil, badRequest.errorf("the body is neither a valid form nor a valid JSON object: %v", err)
	}
	return values, nil
}

func parseJSON(body []byte) (url.Values, error) {
	if !utf8.Valid(body) { // the decoder would turn different keys into the same
		return nil, errors.New("invalid UTF-8")
	}
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		return nil, errors.New("expected {")
	}
	fields, err := objectFields(body)
	if err != nil {
		return nil, err
	}
	values := url.Values{}
	for name, raw := range fields {
		// A note is only shown, and JavaScript leaves half a pair when it shortens one.
		if name != "note" && hasLoneSurrogate(raw) {
			return nil, fmt.Errorf("%.40q contains half of a surrogate pair, which is not a character", name)
		}
		if items, isList := listParameters[name]; isList && raw[0] == '[' {
			var list []string
			if json.Unmarshal(raw, &list) != nil || slices.Contains(list, "") { // null is decoded as ""
				return nil, fmt.Errorf("%q must be an array of %s", name, items)
			}
			values[name] = list
			continue
		}
		text := string(raw) // a number keeps all its digits
		switch raw[0] {
		case '{', '[':
			return nil, fmt.Errorf("%.40q must be a string, a number or a boolean", name)
		case 'n': // null
			if name == "holder_id" || name == "take" { // without them, the caller would get another kind of lock
				return nil, fmt.Errorf("%q must not be null: give it a value, or leave it out", name)
			}
			continue
		case '"':
			_ = json.Unmarshal(raw, &text) // validated by objectFields
		}
		values.Set(name, text)
	}
	return values, nil
}

// objectFields refuses a name with two different values, of which json.Unmarshal would keep the last.
func objectFields(object []byte) (map[string]json.RawMessage, error) {
	if err := json.Unmarshal(object, new(json.RawMessage)); err != nil {
		return nil, err
	}
	// The syntax has been checked, so the decoder cannot fail.
	decoder, fields := json.NewDecoder(bytes.NewReader(object)), map[string]json.RawMessage{}
	_, _ = decoder.Token() // the opening brace
	for decoder.More() {
		token, _ := decoder.Token()
		name := token.(string)
		var value json.RawMessage
		_ = decoder.Decode(&value)
		if earlier := fields[name]; earlier != nil && !bytes.Equal(earlier, value) {
			return nil, fmt.Errorf("%.40q is given more than once", name)
		}
		fields[name] = value
	}
	return fields, nil
}

// jsonEscape matches one escape in a JSON string: a surrogate pair, or else half of one,
// which it captures, or else any other.
var jsonEscape = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)|\\.`)

// hasLoneSurrogate reports whether JSON has an escape such as \udc80 without its
// other half. The decoder turns each into U+FFFD, and so different keys into the same.
func hasLoneSurrogate(quoted []byte) bool {
	return bytes.IndexByte(quoted, '\\') >= 0 && slices.ContainsFunc(jsonEscape.FindAllSubmatch(quoted, -1), func(match [][]byte) bool { return match[1] != nil })
}

// parseMultipart does not use ReadForm, which skips a part whose name it cannot read.
func parseMultipart(body []byte, boundary string) (url.Values, error) {
	values, parts := url.Values{}, multipart.NewReader(bytes.NewReader(body), boundary)
	for {
		part, err := parts.NextPart()
		switch {
		case errors.Is(err, io.EOF) && bytes.Contains(body, []byte("--"+boundary+"--")):
			return values, nil // without that last line, EOF means that the body was cut short
		case err != nil:
			return nil, err
		case part.FormName() == "":
			return nil, errors.New("it contains a part without a name")
		case part.FileName() != "":
			return nil, errors.New("it contains a file")
		}
		value, err := io.ReadAll(part)
		if err != nil {
			return nil, err
		}
		values.Add(part.FormName(), string(value))
	}
}
