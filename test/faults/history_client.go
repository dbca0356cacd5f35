// Records what etcd's Go client sees, in the format that check_history reads.
//
//	history_client ENDPOINT,ENDPOINT,... LEASE_ENDPOINT HISTORY_FILE
//
// Three workers put and get a few keys through all endpoints, with a deadline on each call. A 30 s
// lease is renewed at LEASE_ENDPOINT. Prints the count of acknowledged puts after each one. When
// stdin ends, it exits with status 1 if the lease was lost or a watch missed a revision.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

type object = map[string]interface{}

var (
	start   = time.Now()
	mutex   sync.Mutex
	history *json.Encoder
	puts    int
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// call records one operation. A put that fails has an unknown outcome.
func call(client *clientv3.Client, name string, request object, op clientv3.Op) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	line := object{"client": name, "invoke": time.Since(start)}
	response, err := client.Do(ctx, op)
	returned := time.Since(start)
	mutex.Lock()
	defer mutex.Unlock()
	switch {
	case op.IsPut() && err != nil:
		line["put"] = request
	case op.IsPut():
		line["put"], line["return"] = request, returned
		line["result"] = object{"revision": response.Put().Header.Revision}
		puts++
		fmt.Println(puts)
	case err != nil:
		return
	default:
		found, kvs := response.Get(), []object{}
		for _, kv := range found.Kvs {
			kvs = append(kvs, object{"key": string(kv.Key), "value": string(kv.Value), "version": kv.Version,
				"create_revision": kv.CreateRevision, "mod_revision": kv.ModRevision})
		}
		line["range"], line["return"] = request, returned
		line["result"] = object{"revision": found.Header.Revision, "answers": []object{{"count": found.Count, "kvs": kvs}}}
	}
	check(history.Encode(line))
}

func work(running context.Context, client *clientv3.Client, name string) {
	for number := 0; running.Err() == nil; number++ {
		key, value := fmt.Sprint("k", rand.Intn(4)), fmt.Sprint(name, "-", number)
		if rand.Intn(2) == 0 {
			call(client, name, object{"key": key}, clientv3.OpGet(key))
		} else {
			call(client, name, object{"key": key, "value": value}, clientv3.OpPut(key, value))
		}
		// Large values fill the memtables, so that a faulty state disk blocks the store. Nothing reads them.
		if number%8 == 0 {
			call(client, name, object{"key": value}, clientv3.OpPut(value, strings.Repeat("x", 128<<10)))
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func main() {
	log.SetOutput(os.Stdout)
	file, err := os.Create(os.Args[3])
	check(err)
	history = json.NewEncoder(file)
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	check(err)
	holder, err := clientv3.New(clientv3.Config{Endpoints: []string{os.Args[2]}})
	check(err)
	lease, err := holder.Grant(context.Background(), 30)
	check(err)
	renewals, err := holder.KeepAlive(context.Background(), lease.ID)
	check(err)
	go func() {
		for range renewals {
		}
		log.Fatal("the lease was lost")
	}()
	go func() {
		next := int64(2)
		for response := range client.Watch(context.Background(), "", clientv3.WithPrefix(), clientv3.WithRev(next)) {
			for _, event := range response.Events {
				if event.Kv.ModRevision != next {
					log.Fatal("the watch missed revision ", next)
				}
				next++
			}
		}
		log.Fatal("the watch ended")
	}()

	running, stop := context.WithCancel(context.Background())
	var workers sync.WaitGroup
	for _, name := range []string{"a", "b", "c"} {
		workers.Add(1)
		go func(name string) {
			defer workers.Done()
			work(running, client, name)
		}(name)
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	stop()
	workers.Wait()
	_, err = holder.KeepAliveOnce(context.Background(), lease.ID)
	check(err)
}
