package hold

import (
	"testing"

	"ticketing/cmd/ticket/internal/guard"
)

func TestMain(m *testing.M) {
	guard.Main() // a check starts this binary as its guard
	m.Run()
}
