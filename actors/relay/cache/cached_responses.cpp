#include "actors/relay/cache/cached_responses.hpp"

#include "storage/requests/kv_checks.hpp"
#include "storage/requests/range_query.hpp"

namespace troupe::relays {

namespace {

constexpr std::size_t min_tracked_response_bytes = 4096;

bool has_leased_key(const mvcc::source& source, const mvcc::key_range& keys, std::int64_t at) {
  bool found = false;
  source.visit(keys, at, [&](const mvcc::key_value_view& kv) {
    found = kv.lease != lease_id{};
    return !found;
  });
  return found;
}

} // namespace

// etcd's order of equal sort targets depends on its version of Go. An unknown field may be an
// option of a newer server.
bool cached_responses::supports(const etcdserverpb::RangeRequest& request) {
  return service::check(request) == errc::none
         && request.sort_target() == etcdserverpb::RangeRequest::KEY
         && etcdserverpb::RangeRequest::GetReflection()->GetUnknownFields(request).empty();
}

bool cached_responses::has_room() {
  if (built_bytes_ >= max_bytes_)
    std::erase_if(built_, [this](const auto& response) {
      const bool is_sent = response.first.expired();
      built_bytes_ -= is_sent ? response.second : 0;
      return is_sent;
    });
  // The last response alone must not hold up the reads that could share it.
  return built_bytes_ < max_bytes_ || built_.size() == 1;
}

std::optional<blob> cached_responses::build(const mvcc::source& source, const cached_read& read) {
  std::pair key{read.start.body, read.header.SerializeAsString()};
  if (last_ && last_->first == key)
    return last_->second;
  last_.reset();
  auto request = read.request;
  if (request.revision() <= 0)
    request.set_revision(read.header.revision());
  // etcd 3.7 leaves out the leases of such keys, and earlier versions do not.
  if (request.keys_only() && has_leased_key(source, read.keys, request.revision()))
    return std::nullopt;
  etcdserverpb::RangeResponse response;
  read::answer_room room;
  encoder_.clear();
  if (read::evaluate(source, request, response, room, &encoder_) != errc::none)
    return std::nullopt;
  *response.mutable_header() = read.header;
  response.mutable_header()->DiscardUnknownFields(); // The encoder has no room for them.
  auto result =
    encoder_.keys() > 0 ? encoder_.finish(response) : blob{response.SerializeAsString()};
  if (result.size() >= min_tracked_response_bytes) {
    const auto owner = std::make_shared<const blob>(result);
    built_.emplace_back(owner, result.size());
    built_bytes_ += result.size();
    result = blob::adopt(owner, owner->view());
  }
  last_.emplace(std::move(key), result);
  return result;
}

} // namespace troupe::relays
