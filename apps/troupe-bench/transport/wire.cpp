#include "apps/troupe-bench/transport/wire.hpp"

#include "messages/proto/rpc.pb.h"
#include "messages/wire_reader.hpp"

namespace troupe::bench {

namespace {

using namespace etcdserverpb;

template <class Message>
bool parse(Message& to, std::string_view bytes) {
  return to.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

template <class KeyValue>
bool read_key_value(std::string_view bytes, KeyValue& to) {
  etcd::wire_reader kv{bytes};
  while (kv.next()) {
    if (kv.field() == mvccpb::KeyValue::kKeyFieldNumber)
      to.key = kv.bytes();
    else if (kv.field() == mvccpb::KeyValue::kModRevisionFieldNumber)
      to.mod_revision = kv.signed_number();
    else if (kv.field() == mvccpb::KeyValue::kVersionFieldNumber)
      to.version = kv.signed_number();
    else if (kv.field() == mvccpb::KeyValue::kValueFieldNumber)
      to.value = kv.bytes();
  }
  return !kv.failed();
}

bool read_event(std::string_view bytes, watch_event& to) {
  etcd::wire_reader event{bytes};
  std::string_view kv_bytes, prev_bytes;
  while (event.next()) {
    if (event.field() == mvccpb::Event::kTypeFieldNumber)
      to.deleted = event.number() == mvccpb::Event::DELETE;
    else if (event.field() == mvccpb::Event::kKvFieldNumber)
      kv_bytes = event.bytes();
    else if (event.field() == mvccpb::Event::kPrevKvFieldNumber)
      prev_bytes = event.bytes();
  }
  etcd::wire_reader prev{prev_bytes};
  while (prev.next())
    if (prev.field() == mvccpb::KeyValue::kModRevisionFieldNumber)
      to.prev_mod_revision = prev.signed_number();
  return read_key_value(kv_bytes, to) && !event.failed() && !prev.failed();
}

} // namespace

void encode_put(std::string_view key, std::string_view value, std::int64_t lease, std::string& to) {
  static thread_local PutRequest request;
  request.set_key(key.data(), key.size());
  request.set_value(value.data(), value.size());
  request.set_lease(lease);
  request.SerializeToString(&to);
}

void encode_range(std::string_view key, std::string_view range_end, std::uint64_t limit,
                  bool serializable, std::string& to) {
  static thread_local RangeRequest request;
  request.set_key(key.data(), key.size());
  request.set_range_end(range_end.data(), range_end.size());
  request.set_limit(static_cast<std::int64_t>(limit));
  request.set_serializable(serializable);
  request.SerializeToString(&to);
}

void encode_page(std::string_view key, std::string_view range_end, std::uint64_t limit,
                 std::int64_t revision, std::string& to) {
  RangeRequest request;
  request.set_key(key.data(), key.size());
  request.set_range_end(range_end.data(), range_end.size());
  request.set_limit(static_cast<std::int64_t>(limit));
  request.set_revision(revision);
  request.SerializeToString(&to);
}

void encode_count(std::string_view key, std::string_view range_end, std::string& to) {
  RangeRequest request;
  request.set_key(key.data(), key.size());
  request.set_range_end(range_end.data(), range_end.size());
  request.set_count_only(true);
  request.SerializeToString(&to);
}

void encode_delete(std::string_view key, std::string& to) {
  DeleteRangeRequest request;
  request.set_key(key.data(), key.size());
  request.SerializeToString(&to);
}

void encode_compact(std::int64_t revision, std::string& to) {
  CompactionRequest request;
  request.set_revision(revision);
  request.SerializeToString(&to);
}

void encode_compare_and_put(std::string_view key, std::int64_t mod_revision,
                            std::optional<std::string_view> value, std::string& to,
                            std::int64_t lease) {
  TxnRequest request;
  auto& compare = *request.add_compare();
  compare.set_key(key.data(), key.size());
  compare.set_target(Compare::MOD);
  compare.set_result(Compare::EQUAL);
  compare.set_mod_revision(mod_revision);
  if (value) {
    auto& put = *request.add_success()->mutable_request_put();
    put.set_key(key.data(), key.size());
    put.set_value(value->data(), value->size());
    put.set_lease(lease);
  } else {
    request.add_success()->mutable_request_delete_range()->set_key(key.data(), key.size());
  }
  request.add_failure()->mutable_request_range()->set_key(key.data(), key.size());
  request.SerializeToString(&to);
}

void encode_puts(const std::vector<std::pair<std::string, std::string>>& puts, std::string& to,
                 std::int64_t lease) {
  TxnRequest request;
  for (const auto& [key, value] : puts) {
    auto& put = *request.add_success()->mutable_request_put();
    put.set_key(key);
    put.set_value(value);
    put.set_lease(lease);
  }
  request.SerializeToString(&to);
}

void encode_watch_create(std::string_view key, std::string_view range_end, std::int64_t watch_id,
                         std::int64_t start_revision, bool prev_kv, std::string& to) {
  static thread_local WatchRequest request;
  auto& create = *request.mutable_create_request();
  create.set_key(key.data(), key.size());
  create.set_range_end(range_end.data(), range_end.size());
  create.set_watch_id(watch_id);
  create.set_start_revision(start_revision);
  create.set_prev_kv(prev_kv);
  request.SerializeToString(&to);
}

void encode_lease_grant(std::uint64_t ttl_seconds, std::string& to) {
  LeaseGrantRequest request;
  request.set_ttl(static_cast<std::int64_t>(ttl_seconds));
  request.SerializeToString(&to);
}

void encode_lease_keep_alive(std::int64_t id, std::string& to) {
  LeaseKeepAliveRequest request;
  request.set_id(id);
  request.SerializeToString(&to);
}

void encode_lease_leases(std::string& to) {
  LeaseLeasesRequest{}.SerializeToString(&to);
}

void encode_authenticate(const std::string& user, const std::string& password, std::string& to) {
  AuthenticateRequest request;
  request.set_name(user);
  request.set_password(password);
  request.SerializeToString(&to);
}

std::string decode_token(std::string_view bytes) {
  AuthenticateResponse response;
  return parse(response, bytes) ? response.token() : std::string{};
}

std::uint64_t decode_raft_term(std::string_view bytes) {
  TxnResponse response;
  return parse(response, bytes) ? response.header().raft_term() : 0;
}

struct decoder::messages {
  ResponseHeader header;
  TxnResponse txn;
  LeaseGrantResponse grant;
  LeaseKeepAliveResponse keep_alive;
  LeaseLeasesResponse leases;

  range_answer range_seen;
  update_answer update_seen;
  lease_answer lease_seen;
  std::vector<std::int64_t> leases_seen;
  watch_answer watch_seen;
};

decoder::decoder() : messages_{std::make_unique<messages>()} {}

decoder::~decoder() = default;

// The generated parser would copy pages of 100 MB, and delay the other calls meanwhile.
const range_answer* decoder::range(std::string_view bytes) {
  auto& seen = messages_->range_seen;
  seen = {.kvs = std::move(seen.kvs)};
  seen.kvs.clear();
  auto& header = messages_->header;
  etcd::wire_reader response{bytes};
  while (response.next()) {
    const auto field = response.field();
    if (field == RangeResponse::kHeaderFieldNumber && parse(header, response.bytes()))
      seen.revision = header.revision();
    else if (field == RangeResponse::kCountFieldNumber)
      seen.count = response.signed_number();
    else if (field == RangeResponse::kMoreFieldNumber)
      seen.more = response.number() != 0;
    else if (field == RangeResponse::kKvsFieldNumber
             && !read_key_value(response.bytes(), seen.kvs.emplace_back()))
      return nullptr;
  }
  return response.failed() ? nullptr : &seen;
}

const range_answer* decoder::range_chunk(std::string_view bytes) {
  etcd::wire_reader chunk{bytes};
  std::string_view response;
  while (chunk.next())
    if (chunk.field() == RangeStreamResponse::kRangeResponseFieldNumber)
      response = chunk.bytes();
  return chunk.failed() ? nullptr : range(response);
}

const update_answer* decoder::compare_and_put(std::string_view bytes) {
  auto& message = messages_->txn;
  auto& seen = messages_->update_seen;
  if (!parse(message, bytes) || message.responses_size() != 1)
    return nullptr;
  seen = {.succeeded = message.succeeded(), .mod_revision = message.header().revision()};
  if (!seen.succeeded) {
    const auto& found = message.responses(0).response_range().kvs();
    seen.mod_revision = found.empty() ? 0 : found[0].mod_revision();
  }
  return &seen;
}

const lease_answer* decoder::lease_grant(std::string_view bytes) {
  auto& message = messages_->grant;
  if (!parse(message, bytes))
    return nullptr;
  messages_->lease_seen = {.id = message.id(), .ttl_seconds = message.ttl()};
  return &messages_->lease_seen;
}

const lease_answer* decoder::lease_keep_alive(std::string_view bytes) {
  auto& message = messages_->keep_alive;
  if (!parse(message, bytes))
    return nullptr;
  messages_->lease_seen = {.id = message.id(), .ttl_seconds = message.ttl()};
  return &messages_->lease_seen;
}

const std::vector<std::int64_t>* decoder::lease_leases(std::string_view bytes) {
  auto& message = messages_->leases;
  auto& seen = messages_->leases_seen;
  if (!parse(message, bytes))
    return nullptr;
  seen.clear();
  for (const auto& each : message.leases())
    seen.push_back(each.id());
  return &seen;
}

// The generated parser allocates for every event, and would limit the rate of a fan-out.
[[gnu::flatten]] const watch_answer* decoder::watch(std::string_view bytes) {
  auto& seen = messages_->watch_seen;
  seen = {.events = std::move(seen.events)};
  seen.events.clear();
  etcd::wire_reader response{bytes};
  while (response.next()) {
    const auto field = response.field();
    if (field == WatchResponse::kWatchIdFieldNumber)
      seen.watch_id = response.signed_number();
    else if (field == WatchResponse::kCreatedFieldNumber)
      seen.created = response.number() != 0;
    else if (field == WatchResponse::kCanceledFieldNumber)
      seen.canceled = response.number() != 0;
    else if (field == WatchResponse::kCancelReasonFieldNumber)
      seen.cancel_reason = response.bytes();
    else if (field == WatchResponse::kEventsFieldNumber
             && !read_event(response.bytes(), seen.events.emplace_back()))
      return nullptr;
  }
  return response.failed() ? nullptr : &seen;
}

} // namespace troupe::bench
