package history

import (
	"testing"

	"ticketing/test/kit/need"
)

func TestMain(m *testing.M) { need.RunWithFewCollections(m) }
