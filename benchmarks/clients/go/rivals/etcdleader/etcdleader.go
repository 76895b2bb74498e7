// Package etcdleader finds the leader of an etcd cluster.
package etcdleader

import (
	"context"
	"errors"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

// Find returns the endpoint of config that leads. It fails if an endpoint before that one does not answer.
func Find(config etcd.Config, timeout time.Duration) (string, error) {
	c, err := etcd.New(config)
	if err != nil {
		return "", err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for _, addr := range config.Endpoints {
		status, err := c.Status(ctx, addr)
		if err != nil {
			return "", err
		}
		if status.Leader == status.Header.MemberId {
			return addr, nil
		}
	}
	return "", errors.New("etcd has no leader")
}
