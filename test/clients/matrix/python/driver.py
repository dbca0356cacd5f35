"""The driver of grpcio. ../drivers.py describes the arguments, the input and the output."""

import queue
import sys
import threading

import grpc

# Encoded by hand, so that it needs no generated code.
FIXED = b"\x0a\x05fixed"
LEASE = b"\x08\x01"
WATCH_FROM_1 = b"\x0a\x09" + FIXED + b"\x18\x01"

options = [("grpc.lb_policy_name", policy) for policy in sys.argv[2:]]
channel = grpc.insecure_channel(f"ipv4:{sys.argv[1]}", options)


def stream(method, request, responses):
    requests = queue.SimpleQueue()
    requests.put(request)
    call = channel.stream_stream(f"/etcdserverpb.{method}")(iter(requests.get, None), timeout=5)
    try:
        for _ in range(responses):
            next(call)
    finally:
        call.cancel()
        requests.put(None)


def run(operation, key):
    try:
        if operation == "put":
            channel.unary_unary("/etcdserverpb.KV/Put")(bytes([0x0A, len(key)]) + key.encode(), timeout=5)
        elif operation == "get":
            channel.unary_unary("/etcdserverpb.KV/Range")(FIXED, timeout=5)
        elif operation == "list":
            list(channel.unary_stream("/etcdserverpb.KV/RangeStream")(FIXED, timeout=5))
        elif operation == "renew":
            stream("Lease/LeaseKeepAlive", LEASE, 1)
        else:
            stream("Watch/Watch", WATCH_FROM_1, 2)
        result = "ok"
    except grpc.RpcError as error:
        result = repr(f"{error.code().name} {error.details()}")
    except StopIteration:
        result = "no response"
    sys.stdout.write(f"{key} {result}\n")
    sys.stdout.flush()


for line in sys.stdin:
    threading.Thread(target=run, args=line.split(), daemon=True).start()
