// Counts the puts of etcd's Go client that fail. It never repeats one itself.
//
//	steady_puts ENDPOINT,ENDPOINT,... KEY...
//
// Each key has a client of its own, which puts it in a loop with a deadline of 5 s. When stdin ends,
// the program prints a JSON object with one result per key.
package main

import (
	"context"
	"encoding/json"
	"io"
	"io/ioutil"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

type result struct {
	Acknowledged int      `json:"acknowledged"`
	Errors       []string `json:"errors"`
	Slowest      float64  `json:"slowest"`
}

func write(endpoints []string, key string, stop <-chan struct{}, seen *result) {
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints})
	if err != nil {
		log.Fatal(err)
	}
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		began := time.Now()
		_, err := client.Put(ctx, key, "v")
		cancel()
		// The first put also waits for the connection.
		if took := time.Since(began).Seconds(); took > seen.Slowest && seen.Acknowledged > 0 {
			seen.Slowest = took
		}
		if err == nil {
			seen.Acknowledged++
		} else {
			seen.Errors = append(seen.Errors, err.Error())
		}
		select {
		case <-stop:
			return
		case <-time.After(time.Millisecond):
		}
	}
}

func main() {
	stop, results := make(chan struct{}), map[string]*result{}
	var running sync.WaitGroup
	for _, key := range os.Args[2:] {
		results[key] = &result{Errors: []string{}}
		running.Add(1)
		go func(key string, seen *result) {
			defer running.Done()
			write(strings.Split(os.Args[1], ","), key, stop, seen)
		}(key, results[key])
	}
	_, _ = io.Copy(ioutil.Discard, os.Stdin)
	close(stop)
	running.Wait()
	if err := json.NewEncoder(os.Stdout).Encode(results); err != nil {
		log.Fatal(err)
	}
}
