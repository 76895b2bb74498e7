package lock

import (
	"testing"

	"ticketing/test/need"
)

func TestMain(m *testing.M) { need.RunWithFewCollections(m) }
