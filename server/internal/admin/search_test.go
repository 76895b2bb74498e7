package admin

import (
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/proto"
)

func TestWhatASearchFinds(t *testing.T) {
	note := "  Отчёт\tfor " + strings.Repeat("é", 80)
	client := api.Client{Note: string(proto.CleanNote(note)), Address: "[2001:db8::7]:4312", Name: "Billing"}
	for text, want := range map[string]bool{
		"": true, " \n": true, "q3 report": true, "ORDERS/": true, "отчёт FOR": true, note: true, strings.ToUpper(note): true, client.Note: true,
		"bill": true, "2001:DB8::7": true, ":4312": true, "900719925": true, " 900719925\n": true,
		"4312": false, "90071992": false, "0": false, "99999999999999999999": false, "отчет": false, "Отчёт for e": false,
		"Расчёт for " + strings.Repeat("é", 40): false,
		"\x00": false, "\xff": false, strings.Repeat("x", 256): false, strings.Repeat("x", 5000): false,
	} {
		if q := (Query{Search: NewSearch(text)}); q.Finds("Orders/Q3_Report#ab", 900719925, client) != want {
			t.Errorf("%.40q: want %v", text, want)
		}
	}
	if q := (Query{Search: NewSearch("x")}); q.Finds("k", 0, api.Client{}) {
		t.Error("a row without a token is found by any text")
	}
	if q := (Query{Search: NewSearch("bill"), Prefix: "other/"}); q.Finds("k", 0, client) {
		t.Error("a search overrides the other filters")
	}
}

// words returns all words of 1 to n of the letters.
func words(letters string, n int) []string {
	all := []string{""}
	for i := 0; len([]rune(all[i])) < n; i++ {
		for _, letter := range letters {
			all = append(all, all[i]+string(letter))
		}
	}
	return all[1:]
}

// Of these letters, р and Р differ in both bytes, Ѐ has one byte of each, and k has a third case of another length.
func TestANeedleFindsWhatLowerCaseWould(t *testing.T) {
	const letters = "kKрРЀ€"
	texts := words(letters, 5)
	for _, text := range words(letters, 3) {
		n := newNeedle(text)
		for _, s := range texts {
			if want := strings.Contains(strings.ToLower(s), strings.ToLower(text)); n.isIn(s) != want {
				t.Fatalf("%q in %q: want %v", text, s, want)
			}
		}
	}
}
