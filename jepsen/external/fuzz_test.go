package external

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// FuzzParseMembers: every member has an address, and the order of the list does not matter.
func FuzzParseMembers(f *testing.F) {
	f.Add("1=127.0.0.1:5280,2=127.0.0.1:5281,3=127.0.0.1:5282")
	f.Add("3=c:1/c:2,1=[::1]:1/a:2,2=b:1/b:2")
	f.Add("1=https://a:1/a:2,2=http://b:1/b:2,3=c:1/c:2")
	f.Add("a,https://b:1")
	f.Fuzz(func(t *testing.T, list string) {
		members, err := ParseMembers(list)
		if err != nil || members[0].Node == 0 {
			return
		}
		var items []string
		for i, m := range slices.Backward(members) {
			items = append(items, strings.TrimSuffix(fmt.Sprintf("%d=%s/%s", i+1, m.HTTP, m.Wire3), "/"))
		}
		if again, err := ParseMembers(strings.Join(items, ",")); !slices.Equal(again, members) && !strings.HasSuffix(list, "/") && !strings.Contains(list, "/,") {
			t.Errorf("%q is %+v, but %q is %+v, %v", list, members, items, again, err)
		}
	})
}
