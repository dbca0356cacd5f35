// The Go side of test/bench/clients. It takes the arguments of client_bench.cpp.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

func cpuMicroseconds() float64 {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1000
}

func main() {
	client := must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:2]}))
	kind, count, inFlight := os.Args[2], must(strconv.Atoi(os.Args[3])), must(strconv.Atoi(os.Args[4]))
	ctx, value := context.Background(), strings.Repeat("v", 256)
	revision := must(client.Put(ctx, "benchmark", value)).Header.Revision
	fmt.Println("ready")
	begin := cpuMicroseconds()
	if kind == "watch" {
		responses := client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(revision+2))
		for left := count; left > 0; {
			left -= len((<-responses).Events)
		}
	} else {
		var callers sync.WaitGroup
		for range inFlight {
			callers.Go(func() {
				for range count / inFlight {
					if kind == "get" {
						must(client.Get(ctx, "benchmark"))
					} else {
						must(client.Put(ctx, "benchmark", value))
					}
				}
			})
		}
		callers.Wait()
	}
	fmt.Println((cpuMicroseconds() - begin) / float64(count))
}
