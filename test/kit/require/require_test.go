package require

import (
	"io"
	"testing"
	"testing/synctest"
)

// panicking is a test whose failures can be recovered from.
type panicking struct{ testing.TB }

func (panicking) Fatal(...any)          { panic("failed") }
func (panicking) Fatalf(string, ...any) { panic("failed") }

// The other packages' tests show that these helpers can pass.
func TestEachHelperCanFail(t *testing.T) {
	for name, fail := range map[string]func(testing.TB){
		"NoError":    func(t testing.TB) { NoError(t, io.EOF) },
		"Result":     func(t testing.TB) { Result[int](t)(1, io.EOF) },
		"Value":      func(testing.TB) { Value(1, io.EOF) },
		"Eventually": func(t testing.TB) { Eventually(t, "nothing", func() bool { return false }) },
	} {
		synctest.Test(t, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Errorf("%s let the test go on", name)
				}
			}()
			fail(panicking{t})
		})
	}
}
