package caller

import "context"

type withdrawalKey struct{}

// Withdrawable returns a context for one call of AcquireAs, whose caller may fail to pass the receipt on. It must
// then call withdraw, and must not release the lock: another process may rely on the same grant.
//
// withdraw does not wait, and does nothing unless AcquireAs has succeeded. Client.Close gives it time to arrive.
func Withdrawable(ctx context.Context) (_ context.Context, withdraw func()) {
	offered := func() {}
	return context.WithValue(ctx, withdrawalKey{}, &offered), func() { offered() }
}

// OfferWithdrawal says how to withdraw the acquire of ctx, if that descends from Withdrawable.
func OfferWithdrawal(ctx context.Context, withdraw func()) {
	if offered, ok := ctx.Value(withdrawalKey{}).(*func()); ok {
		*offered = withdraw
	}
}
