#include "storage/requests/range_query.hpp"

#include "storage/requests/key_value_message.hpp"
#include "storage/requests/range_encoder.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

namespace troupe::read {

namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using mvcc::key_range;
using mvcc::key_value_view;

constexpr auto unlimited = std::numeric_limits<std::int64_t>::max();

/// Bytes beyond its response that a sorted range may hold: keys that the limit will drop.
constexpr std::size_t sort_slack_bytes = std::size_t{32} << 20;

/// The four bounds, inclusive, 0 = none.
class revision_filter {
public:
  explicit revision_filter(const RangeRequest& request)
      : min_mod_(request.min_mod_revision()), max_mod_(request.max_mod_revision()),
        min_create_(request.min_create_revision()), max_create_(request.max_create_revision()) {}

  bool active() const {
    return min_mod_ != 0 || max_mod_ != 0 || min_create_ != 0 || max_create_ != 0;
  }

  bool passes(std::int64_t mod, std::int64_t create) const {
    return (min_mod_ == 0 || mod >= min_mod_) && (max_mod_ == 0 || mod <= max_mod_)
           && (min_create_ == 0 || create >= min_create_)
           && (max_create_ == 0 || create <= max_create_);
  }

private:
  std::int64_t min_mod_;
  std::int64_t max_mod_;
  std::int64_t min_create_;
  std::int64_t max_create_;
};

/// How the keys are to be arranged once they are read in their own order.
class arrangement {
public:
  explicit arrangement(const RangeRequest& request)
      : target_(request.sort_target()), descending_(request.sort_order() == RangeRequest::DESCEND),
        ordered_(request.sort_order() != RangeRequest::NONE) {}

  /// False if the order of the keys is the order asked for.
  bool sorts() const {
    return target_ != RangeRequest::KEY || descending_;
  }

  /// True if the first keys of the answer may stand anywhere in the range. A target without an
  /// order sorts too, but in etcd only what the limit lets through.
  bool needs_all() const {
    return sorts() && ordered_;
  }

  bool by_value() const {
    return target_ == RangeRequest::VALUE;
  }

  /// Keys with equal targets stay in key order: of all orders that etcd may give, the same one on
  /// every member.
  void sort(key_value_list& kvs) const {
    auto precedes = [this](const mvccpb::KeyValue* a, const mvccpb::KeyValue* b) {
      return descending_ ? less(*b, *a) : less(*a, *b);
    };
    std::stable_sort(kvs.pointer_begin(), kvs.pointer_end(), precedes);
  }

private:
  bool less(const mvccpb::KeyValue& a, const mvccpb::KeyValue& b) const {
    switch (target_) {
    case RangeRequest::VERSION:
      return a.version() < b.version();
    case RangeRequest::CREATE:
      return a.create_revision() < b.create_revision();
    case RangeRequest::MOD:
      return a.mod_revision() < b.mod_revision();
    case RangeRequest::VALUE:
      return a.value() < b.value();
    default:
      return a.key() < b.key();
    }
  }

  RangeRequest::SortTarget target_;
  bool descending_;
  bool ordered_;
};

std::size_t bytes_of(const mvccpb::KeyValue& kv) {
  return kv.key().size() + kv.value().size();
}

void truncate(key_value_list& kvs, std::int64_t limit, answer_room& room) {
  if (kvs.size() <= limit)
    return;
  const auto first = static_cast<int>(limit);
  for (int i = first; i < kvs.size(); ++i)
    room.give_back(bytes_of(kvs[i]));
  kvs.DeleteSubrange(first, kvs.size() - first);
}

/// A range of more than one key with limit, filter and order.
class list_query {
public:
  /// @param encoder takes the keys if it is not null. @pre then the request does not sort.
  list_query(const RangeRequest& request, RangeResponse& response, answer_room& room,
             range_encoder* encoder = nullptr)
      : filter_(request), order_(request),
        limit_(request.limit() > 0 ? request.limit() : unlimited), keys_only_(request.keys_only()),
        more_fetched_(order_.sorts() && !order_.needs_all() && !filter_.active()
                      && limit_ != unlimited),
        response_(response), room_(room), encoder_(encoder) {}

  errc run(const mvcc::source& source, const key_range& range, std::int64_t at) {
    auto error = source.scan(range, at, !keys_only_ || order_.by_value(),
                             [this](const key_value_view& kv) { return take(kv); });
    if (error == errc::none && room_.empty())
      error = errc::message_too_large;
    if (error != errc::none)
      return error;
    finish();
    if (!cut_short_) {
      response_.set_count(seen_);
      return errc::none;
    }
    std::int64_t count = 0;
    error = source.count(range, at, count);
    response_.set_count(count);
    return error;
  }

private:
  /// Keys that may be held before sorting drops those beyond the limit.
  static constexpr std::int64_t sort_slack = 4096;

  bool take(const key_value_view& kv) {
    ++seen_;
    if (!filter_.passes(kv.mod_revision, kv.create_revision))
      return true;
    auto& kvs = *response_.mutable_kvs();
    const auto held = encoder_ ? encoder_->keys() : kvs.size();
    if (!holds_all() && held >= limit_ + (more_fetched_ ? 1 : 0)) {
      response_.set_more(true);
      cut_short_ = true;
      return false;
    }
    const bool with_value = !keys_only_ || order_.by_value();
    const auto bytes = kv.key.size() + (with_value ? kv.value.size() : 0);
    if (!room_.take(bytes))
      return false;
    if (encoder_) {
      encoder_->add(kv, with_value);
      return true;
    }
    unsorted_bytes_ += bytes;
    assign(*kvs.Add(), kv, with_value);
    if (holds_all() && kvs.size() > limit_
        && (kvs.size() - limit_ >= std::max(limit_, sort_slack)
            || unsorted_bytes_ >= sort_slack_bytes / 2))
      keep_first();
    return true;
  }

  /// Whether the limit applies only after everything was seen.
  bool holds_all() const {
    return order_.needs_all() || (order_.sorts() && filter_.active());
  }

  void keep_first() {
    auto& kvs = *response_.mutable_kvs();
    order_.sort(kvs);
    unsorted_bytes_ = 0;
    if (kvs.size() > limit_)
      response_.set_more(true);
    truncate(kvs, limit_, room_);
  }

  void finish() {
    if (order_.sorts())
      keep_first();
    if (keys_only_ && order_.by_value()) {
      for (auto& kv : *response_.mutable_kvs())
        kv.clear_value();
    }
  }

  const revision_filter filter_;
  const arrangement order_;
  const std::int64_t limit_;
  const bool keys_only_;
  /// etcd reads one key beyond the limit to know `more`; where a target comes without an order,
  /// that key takes part in the sort.
  const bool more_fetched_;
  RangeResponse& response_;
  answer_room& room_;
  range_encoder* const encoder_;
  std::int64_t seen_ = 0;
  /// Taken since the last sort.
  std::size_t unsorted_bytes_ = 0;
  bool cut_short_ = false;
};

errc evaluate_list(const mvcc::source& source, const RangeRequest& request, const key_range& range,
                   std::int64_t at, RangeResponse& response, answer_room& room,
                   range_encoder* encoder) {
  if (!arrangement{request}.sorts())
    return list_query{request, response, room, encoder}.run(source, range, at);
  answer_room held{room.left() + sort_slack_bytes};
  const auto error = list_query{request, response, held}.run(source, range, at);
  std::size_t bytes = 0;
  for (const auto& kv : response.kvs())
    bytes += bytes_of(kv);
  return room.take(held.empty() ? room.left() : bytes) ? error : errc::message_too_large;
}

errc evaluate_one(const mvcc::source& source, const RangeRequest& request, std::int64_t at,
                  RangeResponse& response, answer_room& room) {
  std::optional<mvcc::key_value> found;
  std::optional<key_value_view> head;
  if (auto error = request.keys_only() ? source.get_head(request.key(), at, head)
                                       : source.get(request.key(), at, found);
      error != errc::none)
    return error;
  if (head)
    found = {request.key(), {},         head->create_revision, head->mod_revision,
             head->version, head->lease};
  if (!found)
    return errc::none;
  response.set_count(1);
  if (!revision_filter{request}.passes(found->mod_revision, found->create_revision))
    return errc::none;
  if (!room.take(found->key.size() + found->value.size()))
    return errc::message_too_large;
  assign(*response.add_kvs(), std::move(*found));
  return errc::none;
}

} // namespace

errc evaluate(const mvcc::source& source, const RangeRequest& request, RangeResponse& response,
              answer_room& room) {
  return evaluate(source, request, response, room, nullptr);
}

errc evaluate(const mvcc::source& source, const RangeRequest& request, RangeResponse& response,
              answer_room& room, range_encoder* encoder) {
  auto at = request.revision() > 0 ? request.revision() : source.revision();
  if (auto error = source.check(at); error != errc::none)
    return error;
  response.mutable_header()->set_revision(source.revision());
  if (request.range_end().empty() && !request.count_only())
    return evaluate_one(source, request, at, response, room);
  auto range = key_range::of(request.key(), request.range_end());
  if (!request.count_only())
    return evaluate_list(source, request, range, at, response, room, encoder);
  std::int64_t count = 0;
  auto error = source.count(range, at, count);
  response.set_count(count);
  return error;
}

std::size_t measure(const mvcc::source& source, const RangeRequest& request, std::size_t enough,
                    const std::function<bool(std::string_view)>& hidden) {
  const revision_filter filter{request};
  const bool counts = request.count_only();
  const bool sorts = !counts && arrangement{request}.sorts();
  const auto wanted = counts ? 0 : request.limit() > 0 ? request.limit() : unlimited;
  // Which keys the limit keeps is unknown then; none is smaller than the smallest.
  const bool picks = sorts && wanted != unlimited;
  // A count at an older revision may walk the range.
  const bool reads_all = sorts || request.revision() > 0;
  std::int64_t passed = 0;
  std::size_t bytes = 0;
  auto smallest = std::numeric_limits<std::size_t>::max();
  const auto take = [&](const key_value_view& kv) {
    if (counts
        || (filter.passes(kv.mod_revision, kv.create_revision) && !(hidden && hidden(kv.key)))) {
      const auto size = kv.key.size() + (request.keys_only() ? 0 : kv.value_bytes());
      smallest = std::min(smallest, size);
      bytes += ++passed <= wanted ? size : 0;
    }
    return (picks || bytes < enough) && (reads_all || passed <= wanted);
  };
  const auto at = request.revision() > 0 ? request.revision() : source.revision();
  // A revision that cannot be read shows no keys here; `evaluate` reports it.
  source.visit_heads(key_range::of(request.key(), request.range_end()), at, take);
  return picks ? smallest * static_cast<std::size_t>(std::min(passed, wanted)) : bytes;
}

} // namespace troupe::read
