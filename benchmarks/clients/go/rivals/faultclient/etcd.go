package main

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"ticketing/benchmarks/clients/go/rivals/etcdleader"
)

const etcdRequestTimeout = 2 * time.Second

// etcdLocker is a mutex in a session, from etcd's own package concurrency.
type etcdLocker struct {
	client  *etcd.Client
	session *concurrency.Session
	// doubtful is the key of a failed request, which may yet take effect. A late deletion would free the session's
	// next lock on that key, so that lock gets a new session.
	doubtful string
}

// etcdConfig makes a client notice a silent member, and redial, far sooner than by default.
func etcdConfig(addrs []string) etcd.Config {
	redial := backoff.DefaultConfig
	redial.BaseDelay = retryPause
	redial.MaxDelay = time.Second
	return etcd.Config{
		Endpoints:            addrs,
		Logger:               zap.NewNop(),
		DialKeepAliveTime:    10 * time.Second, // the least that gRPC allows
		DialKeepAliveTimeout: time.Second,
		DialOptions: []grpc.DialOption{
			grpc.WithChainUnaryInterceptor(limitRequest),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: redial, MinConnectTimeout: etcdRequestTimeout}),
		},
	}
}

// limitRequest bounds each request, but not the wait for a lock. A member without a leader refuses the request at once.
func limitRequest(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	ctx, cancel := context.WithTimeout(etcd.WithRequireLeader(ctx), etcdRequestTimeout)
	defer cancel()
	err := invoke(ctx, method, request, reply, conn, options...)
	if err != nil && method == "/etcdserverpb.KV/DeleteRange" {
		// The client would silently repeat a request that has timed out here, and the locker would not know that its key is doubtful.
		return errors.New("delete: " + err.Error())
	}
	return err
}

func connectEtcd(addrs []string) (locker, error) {
	c, err := etcd.New(etcdConfig(addrs))
	return &etcdLocker{client: c}, err
}

func (l *etcdLocker) do(key string, work func(context.Context)) error {
	if err := l.prepareSession(key); err != nil {
		return err
	}
	alive := l.session.Ctx()
	mutex := concurrency.NewMutex(l.session, key)
	if err := mutex.Lock(etcd.WithRequireLeader(alive)); err != nil {
		l.doubtful = key
		if errors.Is(err, rpctypes.ErrLeaseNotFound) {
			l.session.Orphan() // by itself, it would notice only at its next renewal
		}
		return err
	}
	work(alive)
	err := mutex.Unlock(alive)
	if err != nil {
		l.doubtful = key
	}
	return err
}

// prepareSession makes sure of a session that can lock key. Revoking the old one frees what its failed requests have left behind.
func (l *etcdLocker) prepareSession(key string) (err error) {
	if l.session != nil {
		if l.session.Ctx().Err() == nil && key != l.doubtful {
			return nil
		}
		if err := l.session.Close(); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return err
		}
	}
	l.doubtful = ""
	// The session itself must not require a leader, or an election could end it.
	l.session, err = concurrency.NewSession(l.client, concurrency.WithTTL(int(lease.Seconds())))
	return err
}

func etcdLeader(addrs []string) (string, error) { return etcdleader.Find(etcdConfig(addrs), lease) }
