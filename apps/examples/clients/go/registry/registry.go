// Package registry keeps a service registered, and a list of all services up to date.
package registry

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const prefix = "services/"

// Register returns when the lease is lost, which leaves a running service unregistered.
func Register(ctx context.Context, client *clientv3.Client, name string) {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(3), concurrency.WithContext(ctx))
	if err != nil {
		return
	}
	defer session.Orphan()
	if _, err := client.Put(ctx, prefix+name, "", clientv3.WithLease(session.Lease())); err == nil {
		<-session.Done()
	}
}

// Follow returns when its watch ends, as after a compaction, which leaves the list outdated.
func Follow(ctx context.Context, client *clientv3.Client, show func(map[string]bool)) {
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	listed, err := client.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return
	}
	isUp := map[string]bool{}
	for _, kv := range listed.Kvs {
		isUp[string(kv.Key)] = true
	}
	show(isUp)
	for changes := range client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(listed.Header.Revision+1)) {
		for _, event := range changes.Events {
			isUp[string(event.Kv.Key)] = event.Type == clientv3.EventTypePut
		}
		show(isUp)
	}
}

// Repeat corrects both: it starts over with a new lease, or a new read.
func Repeat(ctx context.Context, attempt func()) {
	for ctx.Err() == nil {
		attempt()
		time.Sleep(200 * time.Millisecond)
	}
}
