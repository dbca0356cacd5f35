#include "actors/client/api/work_queue.hpp"

#include "actors/client/api/errors.hpp"
#include "actors/client/recipes/read_then_watch.hpp"

#include <set>

namespace troupe::clients {

namespace {

/// An item's id is the revision of a put. So producers do not conflict, and keys sort by age.
class item_appender final : public operation {
public:
  item_appender(const call_context& on, kv::enqueue request, completion<kv::enqueued> done)
      : to_{on.to}, options_{on.options()}, request_{std::move(request)}, done_{std::move(done)} {
    allocate_id();
  }

private:
  /// More than any revision has, so that each id starts with 0.
  static constexpr std::size_t id_digits = 20;

  void allocate_id() {
    call_ = to_.call_as<wire::put_response>(
      rpc_method::kv_put, kv::put{"__" + request_.name + "/sequence"}, options_,
      [this](const call_status& status, const wire::put_response& response) {
        if (status.ok())
          append(response.header.revision);
        else
          std::exchange(done_, {})(read_error_of(status));
      });
  }

  void append(std::int64_t revision) {
    const auto id = std::to_string(revision);
    const auto key = request_.name + "/" + std::string(id_digits - id.size(), '0') + id;
    const auto create =
      kv::txn{}.when(kv::missing(key)).then(kv::put{key, request_.value}).otherwise(kv::get{key});
    call_ = to_.call(
      wire::request_of(create), options_,
      [=, this](const call_status& status, const wire::txn_response& response) {
        // A proxy can make the client repeat a request that was applied.
        const auto* found = pair_at(response, 0);
        if (!status.ok())
          std::exchange(done_, {})(error_of(status));
        else if (response.succeeded
                 || (found && found->create_revision > revision && found->value == request_.value))
          std::exchange(done_, {})(kv::enqueued{key});
        else // An item that was copied from another cluster has this id.
          allocate_id();
      });
  }

  connection& to_;
  call_options options_;
  kv::enqueue request_;
  completion<kv::enqueued> done_;
  operation_ptr call_;
};

class item_waiter final : public read_then_watch {
public:
  item_waiter(connection& to, const std::string& name, lease_id lease, claim_handler done)
      : read_then_watch{to}, items_{kv::prefix(name + "/")},
        claims_{kv::prefix("__" + name + "/claims/")}, lease_{lease}, done_{std::move(done)} {
    read();
  }

private:
  /// Reads only the head of the queue; a sort by revision would visit all items. Go's ids are
  /// timestamps, which sort after all of ours, so they have a head of their own.
  void read() override {
    const auto timestamps = items_.key + "1";
    auto txn = kv::txn{}.then(kv::range{claims_});
    for (const auto& ids :
         {kv::between(items_.key, timestamps), kv::between(timestamps, items_.range_end)})
      txn.then(kv::range{.keys = ids, .limit = head_items_, .keys_only = true});
    call(wire::request_of(txn), [this](const wire::txn_response& response) { choose(response); });
  }

  void choose(const wire::txn_response& response) {
    std::set<std::string> taken;
    for (const auto& claim : range_at(response, 0).entries)
      if (claim.lease != lease_) // A delayed attempt of this waiter may have succeeded.
        taken.insert(claim.key);
    const kv::entry* oldest = nullptr;
    for (const int index : {1, 2}) {
      const auto& head = range_at(response, index);
      const auto unclaimed = std::ranges::find_if(
        head.entries, [&](const auto& item) { return !taken.contains(claim_key(item)); });
      if (unclaimed != head.entries.end()) {
        if (!oldest || unclaimed->mod_revision < oldest->mod_revision)
          oldest = &*unclaimed;
      } else if (head.more) {
        head_items_ += std::ssize(taken);
        return read();
      }
    }
    if (oldest)
      return try_claim(*oldest);
    if (finish_if_overdue("the queue has no unclaimed item"))
      return;
    read_after(puts_of(items_), response.header.revision);
    read_after(deletions_of(claims_), response.header.revision);
  }

  /// Safe to repeat: the claim's lease shows which worker has won.
  void try_claim(const kv::entry& candidate) {
    const auto key = claim_key(candidate);
    const auto txn = kv::txn{}
                       .when(kv::exists(candidate.key), kv::missing(key))
                       .then(kv::put{key, {}, lease_}, kv::get{key}, kv::get{candidate.key})
                       .otherwise(kv::get{key}, kv::get{candidate.key});
    call(wire::request_of(txn), [this](const wire::txn_response& response) {
      const auto* claim = pair_at(response, std::ssize(response.responses) - 2);
      const auto* item = pair_at(response, std::ssize(response.responses) - 1);
      if (!item || !claim || claim->lease != lease_)
        return read();
      claim_ = {claim->key, claim->create_revision, response.header.revision};
      item_ = *item;
      finish({});
    });
  }

  std::string claim_key(const kv::entry& item) const {
    return std::string{item.key}.replace(0, items_.key.size(), claims_.key);
  }

  void report_end(const call_status& status) override {
    std::exchange(done_, {})(status, std::exchange(claim_, {}), std::exchange(item_, {}));
  }

  kv::key_range items_;
  kv::key_range claims_;
  lease_id lease_;
  std::int64_t head_items_ = 16;
  queue_entry claim_;
  kv::entry item_;
  claim_handler done_;
};

} // namespace

limited_wait_ptr wait_for_item(connection& to, const std::string& name, lease_id lease,
                               claim_handler done) {
  return std::make_unique<item_waiter>(to, name, lease, std::move(done));
}

operation_ptr start(const call_context& on, const kv::enqueue& request,
                    completion<kv::enqueued> done) {
  if (request.name.empty())
    return on.start_timer({}, [done = std::move(done)] {
      done(kv::error{kv::error_code::invalid_argument, "a queue needs a name"});
    });
  return std::make_unique<item_appender>(on, request, std::move(done));
}

} // namespace troupe::clients
