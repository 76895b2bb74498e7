package markdown

import (
	"slices"
	"testing"
)

func TestBlocks(t *testing.T) {
	const page = "text\n```sh run\na\nb\n```\n```\nc\n```\n```sh\nd\n```\n"
	if got := Blocks(page); !slices.Equal(got, []Block{{2, "sh", "run", "a\nb\n"}, {6, "", "", "c\n"}, {9, "sh", "", "d\n"}}) {
		t.Errorf("got %+v", got)
	}
	if got := Texts(page, "sh", ""); !slices.Equal(got, []string{"d\n"}) {
		t.Errorf("got %q", got)
	}
}
