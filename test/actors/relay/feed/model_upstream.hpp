#pragma once

#include "storage/mvcc/key_range.hpp"
#include "test/support/fake_transport.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace troupe::relays {

/// A one-member upstream that knows puts, compaction, single-key reads and one watch per stream.
class model_upstream {
public:
  model_upstream() {
    member().on_request = [this](clients::fake::server_call& call) { on_request(call); };
  }

  clients::fake::scripted_channel& member() {
    return *cluster.members.front();
  }

  std::int64_t revision() const {
    return static_cast<std::int64_t>(log.size()) + 1;
  }

  void put(const std::string& key, const std::string& value = "v") {
    mvccpb::Event event;
    auto& kv = *event.mutable_kv();
    const auto* before = find(key, revision());
    kv.set_key(key);
    kv.set_value(value);
    kv.set_mod_revision(revision() + 1);
    kv.set_create_revision(before ? before->create_revision() : kv.mod_revision());
    kv.set_version(before ? before->version() + 1 : 1);
    if (before)
      *event.mutable_prev_kv() = *before;
    log.push_back(std::move(event));
  }

  /// Sends each watch its next events, unless `holds_events`.
  void send_events() {
    for (auto& [call, watch] : watches_)
      if (call->is_open() && !holds_events)
        send_events(*call, watch);
  }

  std::size_t open_watches() {
    return std::ranges::count_if(member().streams, &clients::fake::server_call::is_open);
  }

  /// Breaks all calls and streams. The member stays reachable.
  void drop_connections() {
    member().disconnect();
    member().current_state = clients::channel::state::ready;
  }

  clients::fake::scripted_cluster cluster;
  /// The event of revision 2 comes first.
  std::vector<mvccpb::Event> log;
  std::int64_t compacted = 0;
  std::uint64_t id = 1;
  std::uint64_t member_number = 1;
  /// If empty, Status gets no response.
  std::string version = "3.6.0";
  bool holds_events = false;
  bool ignores_progress_requests = false;
  /// If set, all calls and streams fail with it.
  errc refusal = errc::none;
  int progress_requests = 0;

private:
  using watch_request = etcdserverpb::WatchCreateRequest;

  template <class Response>
  Response response() const {
    Response result;
    result.mutable_header()->set_cluster_id(id);
    result.mutable_header()->set_member_id(member_number);
    result.mutable_header()->set_revision(revision());
    return result;
  }

  const mvccpb::KeyValue* find(const std::string& key, std::int64_t at) const {
    for (; at >= 2; --at)
      if (log[at - 2].kv().key() == key)
        return &log[at - 2].kv();
    return nullptr;
  }

  void on_request(clients::fake::server_call& call) {
    if (refusal != errc::none) {
      call.fail(refusal);
    } else if (call.headers.method == rpc_method::kv_range) {
      on_range(call, call.request<etcdserverpb::RangeRequest>());
    } else if (call.headers.method == rpc_method::watch_watch) {
      on_watch(call, call.request<etcdserverpb::WatchRequest>(handled_[&call]++));
    } else if (!version.empty()) {
      auto status = response<etcdserverpb::StatusResponse>();
      status.set_version(version);
      call.respond(status);
    }
  }

  void on_range(clients::fake::server_call& call, const etcdserverpb::RangeRequest& request) {
    auto result = response<etcdserverpb::RangeResponse>();
    if (request.revision() > revision())
      return call.fail(errc::future_revision);
    if (request.revision() > 0 && request.revision() < compacted)
      return call.fail(errc::compacted);
    if (const auto* kv = find(request.key(), request.revision()))
      *result.add_kvs() = *kv;
    call.respond(result);
  }

  void on_watch(clients::fake::server_call& call, const etcdserverpb::WatchRequest& request) {
    auto result = response<etcdserverpb::WatchResponse>();
    if (request.has_create_request()) {
      watches_[&call] = request.create_request();
      result.set_created(true);
      call.respond(result);
      return;
    }
    ++progress_requests;
    result.set_watch_id(-1);
    if (!ignores_progress_requests && watches_.at(&call).start_revision() > revision())
      call.respond(result);
  }

  void send_events(clients::fake::server_call& call, watch_request& watch) {
    auto next = watch.start_revision();
    if (next < compacted) {
      auto result = response<etcdserverpb::WatchResponse>();
      result.set_canceled(true);
      result.set_compact_revision(compacted);
      call.respond(result);
      return;
    }
    const auto keys = mvcc::key_range::of(watch.key(), watch.range_end());
    for (next = std::max<std::int64_t>(next, 2); next <= revision(); ++next) {
      auto result = response<etcdserverpb::WatchResponse>();
      *result.add_events() = log[next - 2];
      if (keys.contains(result.events(0).kv().key()))
        call.respond(result);
    }
    watch.set_start_revision(next);
  }

  /// The channel keeps every call alive. A watch's start revision is its position.
  std::map<clients::fake::server_call*, watch_request> watches_;
  std::map<clients::fake::server_call*, std::size_t> handled_;
};

} // namespace troupe::relays
