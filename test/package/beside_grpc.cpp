// Uses etcd's generated stubs and the shared client in one process. Usage: beside_grpc ENDPOINT

#include "messages/proto/rpc.grpc.pb.h"

#include <grpcpp/create_channel.h>
#include <iostream>
#include <troupe/client.hpp>

int main(int argc, char** argv) try {
  if (argc != 2)
    return 2;
  const auto store = troupe::client::connect({.endpoints = {argv[1]}});
  auto watch = store.watch("key");

  etcdserverpb::PutRequest put;
  put.set_key("key");
  put.set_value("from gRPC");
  grpc::ClientContext context;
  etcdserverpb::PutResponse response;
  etcdserverpb::KV::NewStub(grpc::CreateChannel(argv[1], grpc::InsecureChannelCredentials()))
    ->Put(&context, put, &response);

  std::cout << watch.next().events.at(0).current.value << '\n';
  store.put("", "no key");
} catch (const troupe::kv::error& error) {
  std::cout << error.what() << '\n';
}
