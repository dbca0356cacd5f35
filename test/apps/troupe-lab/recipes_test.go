// Uses clientv3's mutex, election and watch correctly, so no fault of troupe-lab cluster may fail it.
package recipes

import (
	"context"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

// start repeats attempt with a client of its own until the test ends.
func start(t *testing.T, attempt func(context.Context, *clientv3.Client)) {
	client, err := clientv3.New(clientv3.Config{
		Endpoints: strings.Split(os.Getenv("ETCD_ENDPOINTS"), ","), Logger: zap.NewNop(),
		DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for t.Context().Err() == nil {
			ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(t.Context()))
			attempt(ctx, client)
			cancel()
			time.Sleep(100 * time.Millisecond)
		}
	}()
}

// inSession cancels the work when its session ends.
func inSession(work func(context.Context, *concurrency.Session)) func(context.Context, *clientv3.Client) {
	return func(ctx context.Context, client *clientv3.Client) {
		if session, err := concurrency.NewSession(client, concurrency.WithTTL(3)); err == nil {
			defer session.Close()
			ctx, cancel := context.WithCancel(ctx)
			go func() { <-session.Done(); cancel() }()
			work(ctx, session)
		}
	}
}

// increment keeps a key's value equal to its version, unless two holders overlap.
func increment(ctx context.Context, client *clientv3.Client, key string, isHolder clientv3.Cmp) {
	read, err := client.Get(ctx, key)
	if err != nil {
		return
	}
	count := 0
	for _, kv := range read.Kvs {
		count, _ = strconv.Atoi(string(kv.Value))
	}
	time.Sleep(50 * time.Millisecond)
	client.Txn(ctx).If(isHolder).Then(clientv3.OpPut(key, strconv.Itoa(count+1))).Commit()
}

func withMutex(ctx context.Context, session *concurrency.Session) {
	mutex := concurrency.NewMutex(session, "mutex")
	if mutex.Lock(ctx) == nil {
		increment(ctx, session.Client(), "by-mutex", mutex.IsOwner())
	}
}

func asLeader(ctx context.Context, session *concurrency.Session) {
	election := concurrency.NewElection(session, "election")
	if election.Campaign(ctx, "") == nil {
		leads := clientv3.Compare(clientv3.CreateRevision(election.Key()), "=", election.Rev())
		increment(ctx, session.Client(), "by-leader", leads)
	}
}

func watch(t *testing.T, key string, seen *atomic.Int64) {
	start(t, func(ctx context.Context, client *clientv3.Client) {
		read, err := client.Get(ctx, key)
		if err != nil {
			return
		}
		for _, kv := range read.Kvs {
			seen.Store(kv.Version)
		}
		for changes := range client.Watch(ctx, key, clientv3.WithRev(read.Header.Revision+1)) {
			for _, event := range changes.Events {
				if want := seen.Add(1); event.Kv.Version != want || string(event.Kv.Value) != strconv.FormatInt(want, 10) {
					panic("expected the count " + strconv.FormatInt(want, 10) + " in " + event.Kv.String())
				}
			}
		}
	})
}

func TestRecipesHoldAndRecover(t *testing.T) {
	var byMutex, byLeader atomic.Int64
	watch(t, "by-mutex", &byMutex)
	watch(t, "by-leader", &byLeader)
	for range 3 {
		start(t, inSession(withMutex))
		start(t, inSession(asLeader))
	}
	time.Sleep(15 * time.Second)
	if _, err := http.Post(os.Getenv("TROUPE_LAB_URL")+"/calm", "", nil); err != nil {
		t.Fatal(err)
	}
	mutexGoal, leaderGoal, end := byMutex.Load()+10, byLeader.Load()+10, time.Now().Add(time.Minute)
	for byMutex.Load() < mutexGoal || byLeader.Load() < leaderGoal {
		if time.Now().After(end) {
			t.Fatal("no progress after the faults")
		}
		time.Sleep(100 * time.Millisecond)
	}
}
