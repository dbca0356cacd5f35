#pragma once

#include "actors/node/node.hpp"
#include "messages/proto/rpc.grpc.pb.h"
#include "storage/fs/temporary_directory.hpp"
#include "test/support/deadlines.hpp"
#include "test/support/faulty_file_system.hpp"

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <thread>

namespace troupe {

using namespace std::chrono_literals;

/// Whole nodes in this process, on the real disk and real sockets, seen through the gRPC C++
/// client.
struct node_test : testing::Test {
  node_config config_of(const std::string& name) const {
    node_config config;
    config.name = name;
    config.data_dir = directory / name;
    config.listen_client = {{"127.0.0.1", 0}};
    config.listen_peer = {{"127.0.0.1", 0}};
    config.advertise_peer_urls = {"http://" + name + ":2380"};
    return config;
  }

  temporary_directory temporary{std::filesystem::temp_directory_path(), "troupe-node-"};
  std::filesystem::path directory = temporary.path();
};

inline std::shared_ptr<grpc::Channel> channel_to(const node& server) {
  return grpc::CreateChannel("127.0.0.1:" + std::to_string(server.client_addresses().front().port),
                             grpc::InsecureChannelCredentials());
}

/// A client of one node.
struct kv_client {
  explicit kv_client(const node& server) : kv(etcdserverpb::KV::NewStub(channel_to(server))) {}

  grpc::Status put(const std::string& key, const std::string& value,
                   std::chrono::milliseconds patience = test::patience()) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    request.set_value(value);
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + patience);
    return kv->Put(&context, request, &put_response);
  }

  std::string get(const std::string& key) {
    etcdserverpb::RangeRequest request;
    etcdserverpb::RangeResponse response;
    request.set_key(key);
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + test::patience());
    auto status = kv->Range(&context, request, &response);
    if (!status.ok())
      return "error: " + status.error_message();
    return response.kvs_size() == 0 ? "" : response.kvs(0).value();
  }

  std::unique_ptr<etcdserverpb::KV::Stub> kv;
  etcdserverpb::PutResponse put_response;
};

} // namespace troupe
