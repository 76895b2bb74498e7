package typos

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"ticketing/test/kit/require"
)

func TestTheSharedVectors(t *testing.T) {
	var vectors struct {
		Pools []struct {
			Names   []string
			Because string
		}
		IDs []struct{ ID, Note string }
	}
	require.NoError(t, json.Unmarshal(require.Value(os.ReadFile("testdata/typos.json")), &vectors))
	if len(vectors.Pools) == 0 || len(vectors.IDs) == 0 {
		t.Fatal("vectors are missing")
	}
	for _, v := range vectors.Pools {
		if _, because, _ := strings.Cut(InPool(v.Names), ", because "); because != v.Because {
			t.Errorf("the pool %q gets the warning %q, want the reason %q", v.Names, InPool(v.Names), v.Because)
		}
	}
	for _, v := range vectors.IDs {
		if note := NoteFor(v.ID); note != v.Note {
			t.Errorf("the ID %q gets the note %q, want %q", v.ID, note, v.Note)
		}
		if warning := InHolderID(v.ID); (warning == "") != (v.ID == v.Note) {
			t.Errorf("the ID %q gets the warning %q", v.ID, warning)
		}
	}
}
