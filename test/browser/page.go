package browser

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"
)

// View is how a page is looked at.
type View struct {
	Width, Height int // CSS pixels
	Dark          bool
	// Phone is a narrow device that is touched, of two pixels to each.
	Phone bool
	// Before is a script that runs before those of each page.
	Before string
}

// Page is one tab. One goroutine at a time may use it. What fails ends the test.
type Page struct {
	b       *Browser
	session string

	// The rest belongs to Browser.mu.

	console []string
	asked   []string
	loaded  int
}

// Page opens an empty tab.
func (b *Browser) Page(v View) *Page {
	b.t.Helper()
	p := &Page{b: b}
	var target struct{ TargetID string }
	b.must("Target.createTarget", b.call("", "Target.createTarget", map[string]any{"url": "about:blank"}, &target))
	var attached struct{ SessionID string }
	b.must("Target.attachToTarget", b.call("", "Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &attached))
	p.session = attached.SessionID
	b.mu.Lock()
	b.pages[p.session] = p
	b.mu.Unlock()
	for _, domain := range []string{"Page", "Runtime", "Log", "Network"} {
		p.call(domain+".enable", nil, nil)
	}
	scale := 1
	if v.Phone {
		scale = 2
	}
	p.call("Emulation.setDeviceMetricsOverride", map[string]any{
		"width": v.Width, "height": v.Height, "deviceScaleFactor": scale, "mobile": v.Phone}, nil)
	scheme := "light"
	if v.Dark {
		scheme = "dark"
	}
	p.call("Emulation.setEmulatedMedia", map[string]any{
		"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}}, nil)
	if v.Before != "" {
		p.call("Page.addScriptToEvaluateOnNewDocument", map[string]any{"source": v.Before}, nil)
	}
	return p
}

func (b *Browser) must(what string, err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatalf("%s: %v", what, err)
	}
}

func (p *Page) call(method string, params map[string]any, result any) {
	p.b.t.Helper()
	if params == nil {
		params = map[string]any{}
	}
	p.b.must(method, p.b.call(p.session, method, params, result))
}

// note takes in an event of this page. The caller holds Browser.mu.
func (p *Page) note(m *message) {
	var e struct {
		Type             string
		Args             []struct{ Value, Description any }
		ExceptionDetails struct {
			Text      string
			Exception struct{ Description string }
		}
		Entry   struct{ Level, Text, URL string }
		Request struct{ URL string }
	}
	if json.Unmarshal(m.Params, &e) != nil {
		return // an event of another kind
	}
	switch m.Method {
	case "Runtime.consoleAPICalled":
		p.console = append(p.console, fmt.Sprint(e.Type, ": ", e.Args))
	case "Runtime.exceptionThrown":
		p.console = append(p.console, "exception: "+e.ExceptionDetails.Text+" "+e.ExceptionDetails.Exception.Description)
	case "Log.entryAdded":
		p.console = append(p.console, fmt.Sprint(e.Entry.Level, ": ", e.Entry.Text, " ", e.Entry.URL))
	case "Network.requestWillBeSent":
		p.asked = append(p.asked, e.Request.URL)
	case "Page.loadEventFired":
		p.loaded++
	}
}

// Console returns what has been said on the page's console so far, exceptions and
// what the browser itself had to say included: nothing, if all is well.
func (p *Page) Console() []string {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	return slices.Clone(p.console)
}

// Asked returns the addresses of all that the page has asked for so far.
func (p *Page) Asked() []string {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	return slices.Clone(p.asked)
}

func (p *Page) loads() int {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	return p.loaded
}

// Open loads a page and returns when all of it is there.
func (p *Page) Open(url string) {
	p.b.t.Helper()
	before := p.loads()
	var opened struct{ ErrorText string }
	p.call("Page.navigate", map[string]any{"url": url}, &opened)
	if opened.ErrorText != "" {
		p.b.t.Fatalf("open %s: %s", url, opened.ErrorText)
	}
	p.until("loaded: "+url, func() bool { return p.loads() > before })
}

// Eval runs an expression in the page and reads what it comes to, a promise's
// value in the end, into result, which may be nil.
func (p *Page) Eval(expression string, result any) {
	p.b.t.Helper()
	var got struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails *struct {
			Text      string
			Exception struct{ Description string }
		}
	}
	p.call("Runtime.evaluate", map[string]any{"expression": expression, "awaitPromise": true, "returnByValue": true}, &got)
	if e := got.ExceptionDetails; e != nil {
		p.b.t.Fatalf("%s: %s %s", expression, e.Text, e.Exception.Description)
	}
	if result == nil {
		return
	}
	if err := json.Unmarshal(got.Result.Value, result); err != nil {
		p.b.t.Fatalf("%s comes to %s: %v", expression, got.Result.Value, err)
	}
}

// Wait returns when an expression has come to be true.
func (p *Page) Wait(expression string) {
	p.b.t.Helper()
	p.until(expression, func() (ok bool) {
		p.Eval("Boolean("+expression+")", &ok)
		return ok
	})
}

// until returns when ok does.
func (p *Page) until(what string, ok func() bool) {
	p.b.t.Helper()
	for end := time.Now().Add(patience); !ok(); time.Sleep(lookInterval) {
		if time.Now().After(end) {
			p.b.t.Fatalf("it never comes to this: %s\non the console: %q", what, p.Console())
		}
	}
}

// keys are those that Press knows: the code that the browser wants, and the text
// that they make.
var keys = map[string]struct {
	code int
	text string
}{"Tab": {9, ""}, "Enter": {13, "\r"}, "Escape": {27, ""}, " ": {32, " "}, "/": {191, "/"}}

// Press presses a key: Tab, Enter, Escape, a space or a slash.
func (p *Page) Press(key string) {
	p.b.t.Helper()
	k, known := keys[key]
	if !known {
		p.b.t.Fatalf("no key %q", key)
	}
	press := map[string]any{"type": "rawKeyDown", "key": key, "code": key, "windowsVirtualKeyCode": k.code}
	if k.text != "" {
		press["type"], press["text"] = "keyDown", k.text
	}
	p.call("Input.dispatchKeyEvent", press, nil)
	p.call("Input.dispatchKeyEvent", map[string]any{"type": "keyUp", "key": key, "code": key, "windowsVirtualKeyCode": k.code}, nil)
}

// Type writes text into what has the focus.
func (p *Page) Type(text string) {
	p.b.t.Helper()
	p.call("Input.insertText", map[string]any{"text": text}, nil)
}

// Picture writes what is to be seen into a file, as PNG.
func (p *Page) Picture(file string) {
	p.b.t.Helper()
	var shot struct{ Data string }
	p.call("Page.captureScreenshot", map[string]any{"format": "png"}, &shot)
	b, err := base64.StdEncoding.DecodeString(shot.Data)
	if err == nil {
		err = os.WriteFile(file, b, 0o644)
	}
	p.b.must("picture", err)
}
