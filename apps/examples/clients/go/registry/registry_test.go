package registry

import (
	"flag"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var naive = flag.Bool("naive", false, "test the registry without its correction")

func TestServicesAreListedAfterFaults(t *testing.T) {
	config := clientv3.Config{Endpoints: strings.Split(os.Getenv("ETCD_ENDPOINTS"), ","), Logger: zap.NewNop()}
	repeat := func(attempt func()) { attempt() }
	if !*naive {
		config.DialKeepAliveTime, config.DialKeepAliveTimeout = 10*time.Second, time.Second
		repeat = func(attempt func()) { Repeat(t.Context(), attempt) }
	}
	client, err := clientv3.New(config)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var listsBoth atomic.Bool
	show := func(isUp map[string]bool) { listsBoth.Store(isUp["services/old"] && isUp["services/new"]) }
	go repeat(func() { Follow(t.Context(), client, show) })
	go repeat(func() { Register(t.Context(), client, "old") })

	time.Sleep(10 * time.Second)
	if _, err := http.Post(os.Getenv("TROUPE_LAB_URL")+"/calm", "", nil); err != nil {
		t.Fatal(err)
	}
	go repeat(func() { Register(t.Context(), client, "new") })
	for end := time.Now().Add(30 * time.Second); !listsBoth.Load(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the list lacks a running service")
		}
	}
}
