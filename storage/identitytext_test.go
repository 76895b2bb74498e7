package storage

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestAnIdentityWithAnUnreadableValueIsDamagedAndTheErrorQuotesIt(t *testing.T) {
	body, _, _ := strings.Cut(string(identityText(standalone.complete())), "check: ")
	_, err := parseIdentity("file", appendCheck([]byte(strings.Replace(body, "\nnode: ", "\nnode: nonsense", 1))))
	if !errors.Is(err, ErrDamaged) || !strings.Contains(fmt.Sprint(err), "nonsense") {
		t.Errorf("got %v", err)
	}
}
