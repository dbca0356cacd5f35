// Discovery registers a service instance under a lease, and prints the instances as they come and go.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	prefix  = "services/"
	timeout = 5 * time.Second
)

func main() {
	var ttl int64
	if len(os.Args) == 5 {
		ttl, _ = strconv.ParseInt(os.Args[4], 10, 64)
	}
	if ttl <= 0 {
		fmt.Fprintln(os.Stderr, "usage: discovery http://HOST:PORT NAME ADDRESS TTL_SECONDS")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1], os.Args[2], os.Args[3], ttl); ctx.Err() == nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run returns when ctx is canceled, the lease is lost, or a request fails.
func run(ctx context.Context, endpoint, name, address string, ttl int64) error {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
	if err != nil {
		return fmt.Errorf("cannot register at %s: %w", endpoint, err)
	}
	defer client.Close()

	// Without a deadline, clientv3 waits forever for a server that is down.
	startup, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	lease, err := client.Grant(startup, ttl)
	if err != nil {
		return fmt.Errorf("cannot register at %s: %w", endpoint, err)
	}
	defer revoke(client, lease.ID)
	if _, err := client.Put(startup, prefix+name, address, clientv3.WithLease(lease.ID)); err != nil {
		return fmt.Errorf("cannot register at %s: %w", endpoint, err)
	}
	renewals, err := client.KeepAlive(ctx, lease.ID)
	if err != nil {
		return fmt.Errorf("lease lost: %w", err)
	}
	// Losing the lease cancels the watch, even while Watch is still waiting for a connection.
	ctx, abort := context.WithCancelCause(ctx)
	go func() {
		for range renewals {
		}
		abort(errors.New("lease lost: revoked, or not renewed in time"))
	}()
	fmt.Println("registered", name)

	list, err := client.Get(startup, prefix, clientv3.WithPrefix())
	if err != nil {
		return fmt.Errorf("watch failed: %w", err)
	}
	for _, kv := range list.Kvs {
		fmt.Println("up", nameOf(kv.Key), string(kv.Value))
	}
	changes := client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(list.Header.Revision+1))
	for response := range changes {
		if err := response.Err(); err != nil && ctx.Err() == nil {
			return fmt.Errorf("watch failed: %w", err)
		}
		for _, event := range response.Events {
			if event.Type == clientv3.EventTypeDelete {
				fmt.Println("down", nameOf(event.Kv.Key))
			} else {
				fmt.Println("up", nameOf(event.Kv.Key), string(event.Kv.Value))
			}
		}
	}
	return cmp.Or(context.Cause(ctx), errors.New("watch failed: the stream ended"))
}

// revoke removes the registration at once. If that fails, the lease expires by itself.
func revoke(client *clientv3.Client, lease clientv3.LeaseID) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, _ = client.Revoke(ctx, lease)
}

func nameOf(key []byte) string {
	return strings.TrimPrefix(string(key), prefix)
}
