// The driver of clientv3. ../drivers.py describes the arguments, the input and the output.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func call(ctx context.Context, client *clientv3.Client, operation, key string) (err error) {
	switch operation {
	case "put":
		_, err = client.Put(ctx, key, "v")
	case "get":
		_, err = client.Get(ctx, "fixed")
	case "renew":
		_, err = client.KeepAliveOnce(ctx, 1)
	case "list":
		var stream clientv3.GetStreamChan
		if stream, err = client.GetStream(ctx, "fixed", clientv3.WithPrefix()); err == nil {
			_, err = clientv3.GetStreamToGetResponse(stream)
		}
	case "watch":
		if response := <-client.Watch(ctx, "fixed", clientv3.WithRev(1)); len(response.Events) == 0 {
			err = errors.Join(errors.New("no event"), response.Err())
		}
	}
	return err
}

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ","), Logger: zap.NewNop()})
	if err != nil {
		panic(err)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		operation, key, _ := strings.Cut(lines.Text(), " ")
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			if err := call(ctx, client, operation, key); err != nil {
				fmt.Printf("%s %q\n", key, err)
			} else {
				fmt.Println(key, "ok")
			}
		}()
	}
}
