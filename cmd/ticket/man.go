package main

import (
	"fmt"
	"strings"

	"github.com/alecthomas/kong"
)

type manFlags struct{}

// Help is printed below the flags.
func (*manFlags) Help() string {
	return `Examples:

    ticket man > ticket.1`
}

// Run prints the page.
func (*manFlags) Run(k *kong.Context, out *output) error {
	return out.print("%s", manPage(k.Model))
}

// manPage is the page in the language of man(7), made of what --help shows.
func manPage(app *kong.Application) string {
	var p page
	p.line(`.TH TICKET 1 "" "%s" "User Commands"`, roff("ticket "+version))
	p.section("NAME")
	p.line(`ticket \- %s`, roff(lowerFirst(strings.TrimSuffix(app.Help, "."))))
	p.section("SYNOPSIS")
	for i, c := range commands(app) {
		if i > 0 {
			p.line(".br")
		}
		p.line("%s", synopsis(c))
	}
	p.section("DESCRIPTION")
	p.line("ticketd is a lock server with leases: a client holds a key until it releases it or the lease expires, and gets a token that increases with every grant. ticket is its command-line client.")
	p.section("COMMANDS")
	for _, c := range commands(app) {
		p.command(c)
	}
	p.section("OPTIONS")
	p.line("Global options; they may come before or after the command.")
	p.flags(shown(app.Node))
	p.section("ENVIRONMENT")
	p.line("Every option but --force and --nonblock can also be set by an environment variable, such as TICKET_ADDR for --addr; the option wins, and an empty variable counts as unset. Output is coloured only on a terminal, and never if NO_COLOR is set.")
	p.section("EXIT STATUS")
	for _, e := range exits {
		p.item(fmt.Sprint(e.code), e.means+".")
	}
	return p.String()
}

// page is a man page as it is written.
type page struct{ strings.Builder }

func (p *page) line(format string, args ...any) { fmt.Fprintf(&p.Builder, format+"\n", args...) }

func (p *page) section(name string) { p.line(".SH %s", name) }

// item is a term and what it means.
func (p *page) item(term, means string) {
	p.line(".TP")
	p.line(`\fB%s\fR`, roff(term))
	p.line("%s", roff(means))
}

func (p *page) command(c *kong.Node) {
	p.line(".SS %s", roff(c.Name))
	p.line("%s", synopsis(c))
	p.line(".PP")
	p.line("%s", roff(c.Help))
	for i, v := range c.Positional {
		p.item(nouns(c)[i], v.Help)
	}
	p.flags(shown(c))
	p.prose(c.Detail)
}

func (p *page) flags(flags []*kong.Flag) {
	for _, f := range flags {
		term := "--" + f.Name
		if f.Short != 0 {
			term = fmt.Sprintf("-%c, %s", f.Short, term)
		}
		if !f.IsBool() {
			term += "=" + f.FormatPlaceHolder()
		}
		p.item(term, f.Help)
	}
}

// prose is paragraphs, and examples where they are indented.
func (p *page) prose(text string) {
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		if paragraph == "" {
			continue
		}
		p.line(".PP")
		if !strings.HasPrefix(paragraph, " ") {
			p.line("%s", roff(paragraph))
			continue
		}
		p.line(".RS\n.nf")
		for line := range strings.SplitSeq(paragraph, "\n") {
			p.line("%s", roff(strings.TrimPrefix(line, "    ")))
		}
		p.line(".fi\n.RE")
	}
}

// synopsis is how a command is written. Another command line comes last.
func synopsis(c *kong.Node) string {
	line, last := `\fBticket `+roff(c.Name)+`\fR`, ""
	for i, v := range c.Positional {
		name := `\fI` + roff(nouns(c)[i]) + `\fR`
		if v.Passthrough {
			last = ` \-\- ` + name + "..."
			continue
		}
		if !v.Required {
			name = "[" + name + "]"
		}
		line += " " + name
	}
	return line + " [options]" + last
}

// roff is text that means nothing to the formatter.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, `-`, `\-`, `'`, `\(aq`, "`", "\\`").Replace(text)
	if strings.HasPrefix(text, ".") {
		text = `\&` + text
	}
	return text
}

func lowerFirst(text string) string { return strings.ToLower(text[:1]) + text[1:] }
