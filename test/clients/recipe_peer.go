// One contender on etcd's Go recipes. go_recipes_test.py describes the arguments and the output.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	recipe "go.etcd.io/etcd/contrib/recipes"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func hold(acquire, release func() error) {
	check(acquire())
	fmt.Println("held")
	_, err := io.ReadAll(os.Stdin)
	check(err)
	check(release())
}

func main() {
	role, name := os.Args[2], os.Args[3]
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:2]})
	check(err)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(600))
	check(err)
	switch rw := recipe.NewRWMutex(session, name); role {
	case "lock":
		mutex, ctx := concurrency.NewMutex(session, name), context.Background()
		hold(func() error { return mutex.Lock(ctx) }, func() error { return mutex.Unlock(ctx) })
	case "read":
		hold(rw.RLock, rw.RUnlock)
	case "write":
		hold(rw.Lock, rw.Unlock)
	case "barrier":
		barrier := recipe.NewDoubleBarrier(session, name, 3)
		hold(barrier.Enter, barrier.Leave)
	case "enqueue":
		check(recipe.NewQueue(client, name).Enqueue(os.Args[4]))
	case "dequeue":
		value, err := recipe.NewQueue(client, name).Dequeue()
		check(err)
		fmt.Println(value)
	}
	fmt.Println("done")
}
