//go:build browser

// Package browser drives a headless Chromium in tests of web pages. It is behind
// the build tag browser, so that other tests do not compile chromedp.
package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"ticketing/test/need"
)

// Keys for Press, besides printable characters.
const Tab, Enter, Escape = kb.Tab, kb.Enter, kb.Escape

// lifetime ends a browser whose test is stuck, and waitMax one call of Wait.
const lifetime, waitMax = 4 * time.Minute, 90 * time.Second

// View is the device that shows a page.
type View struct {
	Width, Height int // CSS pixels
	Dark, Phone   bool
	Before        string // a script that runs before the page's own
}

// Page is a browser with one tab. Its methods end the test if they fail.
type Page struct {
	t     testing.TB
	ctx   context.Context
	width int

	mu                sync.Mutex
	console, requests []string
}

// Start starts a browser that ends with the test. Chromedp's defaults turn off
// background networking, and the sandbox only for root.
func Start(t testing.TB, v View) *Page {
	t.Helper()
	need.Program(t, "chromium")
	p := &Page{t: t}
	ctx, cancel := context.WithTimeout(context.Background(), lifetime)
	t.Cleanup(cancel)
	p.ctx, cancel = chromedp.NewContext(ctx, chromedp.WithListener(p.record), chromedp.WithAllocatorOptions(
		chromedp.ExecPath("chromium"), chromedp.DisableGPU, chromedp.WSURLReadTimeout(lifetime),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.*")))
	t.Cleanup(cancel)
	p.SetView(v)
	// A tab without the focus gets no focus events.
	call(p, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	call(p, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: v.Before})
	return p
}

// TrustAnyCertificate stands in for importing a CA, which a test cannot do without changing the user's settings.
func (p *Page) TrustAnyCertificate() {
	call(p, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})
}

// SetView switches to another device. It ignores v.Before.
func (p *Page) SetView(v View) {
	p.width = v.Width
	scale, scheme := 1.0, "light"
	if v.Phone {
		scale = 2
	}
	if v.Dark {
		scheme = "dark"
	}
	call(p, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{
		Width: int64(v.Width), Height: int64(v.Height), DeviceScaleFactor: scale, Mobile: v.Phone})
	call(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
	call(p, emulation.SetTouchEmulationEnabled, emulation.SetTouchEmulationEnabledParams{Enabled: v.Phone})
}

// CheckWidth fails the test if the page is wider than the device.
func (p *Page) CheckWidth() {
	p.t.Helper()
	var width int
	p.Eval("Math.max(document.documentElement.scrollWidth, innerWidth)", &width)
	if width > p.width {
		p.t.Errorf("the page is %d pixels wide on a screen of %d", width, p.width)
	}
}

func call[P, R any](p *Page, command cdp.Command[P, R], params P) {
	_, err := chromedp.Call(p.ctx, command, params)
	p.must(command.Method, err)
}

func (p *Page) must(what string, err error) {
	if err != nil {
		p.t.Fatalf("%s: %v\nconsole: %q", what, err, p.Console())
	}
}

func (p *Page) record(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventConsoleAPICalled:
		line := string(e.Type) + ":"
		for _, arg := range e.Args {
			line += fmt.Sprintf(" %s %s", arg.Value, arg.Description)
		}
		p.console = append(p.console, line)
	case *runtime.EventExceptionThrown:
		p.console = append(p.console, fmt.Sprint("exception: ", &chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}))
	case *log.EventEntryAdded:
		p.console = append(p.console, fmt.Sprintf("%s: %s %s", e.Entry.Level, e.Entry.Text, e.Entry.URL))
	case *network.EventRequestWillBeSent:
		if !strings.HasPrefix(e.Request.URL, "data:") { // such as the browser's own icon in a field for a date
			p.requests = append(p.requests, e.Request.URL)
		}
	}
}

// Console returns the console's lines so far, including exceptions and failed requests.
func (p *Page) Console() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.console)
}

// Requests returns the URLs that the page has requested from any server so far.
func (p *Page) Requests() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.requests)
}

// Open returns when the page at url has loaded.
func (p *Page) Open(url string) { p.must(url, chromedp.Do(p.ctx, chromedp.Navigate(url))) }

// Press presses and releases a key. Chromedp's KeyEvent would type the character
// even if the page prevents that.
func (p *Page) Press(key string) {
	k := kb.Keys[rune(key[0])]
	event := input.DispatchKeyEventParams{Type: kb.KeyDown, Key: k.Key, Code: k.Code, Text: k.Text, WindowsVirtualKeyCode: k.Windows}
	call(p, input.DispatchKeyEvent, event)
	event.Type = kb.KeyUp
	call(p, input.DispatchKeyEvent, event)
}

// Type inserts text into the focused element.
func (p *Page) Type(text string) { call(p, input.InsertText, input.InsertTextParams{Text: text}) }

// Eval evaluates JavaScript, awaits it, and decodes the value into result, which may be nil.
func (p *Page) Eval(expression string, result any) {
	value, err := chromedp.Run(p.ctx, chromedp.Evaluate[[]byte](expression, chromedp.EvalAwaitPromise))
	p.must(expression, err)
	if result != nil {
		p.must(expression, json.Unmarshal(value, result))
	}
}

// Wait returns when an expression is true. Chromedp's Poll would depend on the
// page's timers, which tests replace.
func (p *Page) Wait(expression string) {
	deadline := time.Now().Add(waitMax)
	for ok := false; !ok; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			var text string
			p.Eval("document.body.innerText", &text)
			p.must(expression, fmt.Errorf("never true; the page says %.2000q", text))
		}
		p.Eval("Boolean("+expression+")", &ok)
	}
}

// Screenshot writes the viewport to a PNG file.
func (p *Page) Screenshot(file string) {
	png, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	p.must("screenshot", err)
	p.must("screenshot", os.WriteFile(file, png, 0o644))
}
