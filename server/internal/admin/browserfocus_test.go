//go:build browser

package admin

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"ticketing/internal/api"
	"ticketing/test/kit/browser"
)

// press presses a button with the keyboard.
func press(p *browser.Page, selector string) {
	p.Wait(fmt.Sprintf("document.querySelector(%q)?.checkVisibility()", selector))
	p.Eval(fmt.Sprintf("document.querySelector(%q).focus()", selector), nil)
	p.Press(browser.Enter)
}

func awaitFocus(p *browser.Page, selector string) {
	p.Wait(fmt.Sprintf("document.activeElement.matches(%q) && document.activeElement.checkVisibility()", selector))
}

func TestTheFocusAfterShowMoreInABrowser(t *testing.T) {
	s := standalone()
	s.held = many(150)
	s.queue = slices.Repeat([]api.Waiter{{Keys: 1, Limit: 1}}, 150)
	p, server := open(t, s, wide)
	press(p, "#more")
	awaitFocus(p, "#locks tbody tr:nth-child(101)")
	picture(p, "more")
	press(p, "#waiters-more")
	awaitFocus(p, "#all-waiters tbody tr:nth-child(11)")
	click(p, "#locks .key a")
	press(p, "#queue-more")
	awaitFocus(p, "#queue tbody tr:nth-child(101)")
	quiet(t, p, server, "")
}

func TestTheFocusWhenThereIsNoMoreInABrowser(t *testing.T) {
	s := standalone()
	s.held = many(100)
	p, server := open(t, s, wide)
	press(p, "#more")
	awaitFocus(p, "#h-locks")
	quiet(t, p, server, "")
}

func TestTheFocusAfterASignInInABrowser(t *testing.T) {
	server := standalone().serve(t, "secret")
	p := browser.Start(t, wide)
	for path, want := range map[string]string{"/": "#h-nodes", "/#key=report": "#h-key"} {
		p.Open("about:blank")
		p.Open(server.URL + path)
		awaitFocus(p, "#secret")
		p.Type("secret")
		p.Press(browser.Enter)
		awaitFocus(p, want)
	}
}

func TestTheFocusAfterARefusedReleaseInABrowser(t *testing.T) {
	s := standalone()
	s.held, s.refusal = many(2), &ConflictError{errors.New("it has changed hands")}
	p, server := open(t, s, wide)
	press(p, "#locks .release")
	click(p, "#ask-sure")
	press(p, "#ask-yes")
	awaitText(p, "#ask-error", "changed hands")
	awaitFocus(p, "#ask-no")
	s.change(func() { s.held = s.held[1:] })
	rows(p, 1)
	p.Press(browser.Enter)
	awaitFocus(p, "#h-locks") // the row has gone
	quiet(t, p, server, "409")
}
