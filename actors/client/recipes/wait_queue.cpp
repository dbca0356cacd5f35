#include "actors/client/recipes/wait_queue.hpp"

#include "actors/client/recipes/read_then_watch.hpp"

#include <array>
#include <charconv>
#include <set>

namespace troupe::clients {

namespace {

class turn_waiter final : public read_then_watch {
public:
  turn_waiter(connection& to, std::string name, std::int64_t lease, const std::string& value,
              turn_handler done, const lock_mode& mode)
      : read_then_watch{to}, name_{std::move(name)}, group_{name_ + mode.group + "/"},
        holders_{mode.holders}, entry_{.key = queue_key(name_ + mode.group, lease)},
        done_{std::move(done)} {
    auto join = if_created_at(entry_.key, 0);
    auto& put = *join.add_success()->mutable_request_put();
    put.set_key(entry_.key);
    put.set_value(value);
    put.set_lease(lease);
    join.add_failure()->mutable_request_range()->set_key(entry_.key);
    *join.add_success()->mutable_request_range() = first_in_queue(name_);
    *join.add_failure()->mutable_request_range() = first_in_queue(name_);
    call(std::move(join), [this](const pb::TxnResponse& response) { joined(response); });
  }

private:
  /// A semaphore's waiter tracks this many more predecessors than there are permits.
  static constexpr std::int64_t extra_predecessors = 64;

  void joined(const pb::TxnResponse& response) {
    const auto* existing = pair_at(response, 0);
    entry_.create_revision = existing ? existing->create_revision() : response.header().revision();
    const auto* first = pair_at(response, 1);
    if (first && first->key() == entry_.key)
      hold(response.header());
    else
      read();
  }

  void read() override {
    auto request = if_created_at(entry_.key, entry_.create_revision);
    const auto add_predecessors = [&](const std::string& first, const std::string& end,
                                      std::int64_t count) {
      auto& range = *request.add_success()->mutable_request_range();
      range = by_creation(name_, pb::RangeRequest::DESCEND);
      range.set_key(first);
      range.set_range_end(end);
      range.set_limit(count);
      range.set_max_create_revision(entry_.create_revision - 1);
      range.set_keys_only(true);
    };
    // Any key in the first two ranges blocks this contender. The third range is its group.
    const auto all = name_ + "/";
    if (holders_ == 1) {
      add_predecessors(all, mvcc::prefix_end(all), 1);
    } else {
      add_predecessors(all, group_, 1);
      add_predecessors(mvcc::prefix_end(group_), mvcc::prefix_end(all), 1);
      if (holders_ != lock_mode::unlimited)
        add_predecessors(group_, mvcc::prefix_end(group_), holders_ + extra_predecessors);
    }
    call(std::move(request), [this](const pb::TxnResponse& response) { wait(response); });
  }

  void wait(const pb::TxnResponse& response) {
    if (!response.succeeded())
      return finish(
        {.code = grpc_code::not_found,
         .message = "the key was deleted, or its lease ended, while it waited for its turn"});
    const auto* blocker = pair_at(response, 0) ? pair_at(response, 0) : pair_at(response, 1);
    const auto& in_group = range_at(response, 2);
    if (!blocker && in_group.kvs_size() < holders_)
      return hold(response.header());
    if (finish_if_overdue("the lock has another holder"))
      return;
    if (!blocker)
      return wait_for_permit(in_group, response.header().revision());
    // Two single keys and not the prefix, so that a release wakes only its successors.
    for (const auto& key : {blocker->key(), entry_.key})
      read_after(deletions_of(key), response.header().revision());
  }

  /// Any holder can free a permit, so each waiter sees each deletion. It reads again only when too
  /// few of its predecessors remain to block it.
  void wait_for_permit(const pb::RangeResponse& predecessors, std::int64_t revision) {
    std::set<std::string> ahead;
    for (const auto& pair : predecessors.kvs())
      ahead.insert(pair.key());
    watch(deletions_of(group_, mvcc::prefix_end(group_)), revision,
          [this, ahead = std::move(ahead)](const mvccpb::Event& deletion, const auto&) mutable {
            ahead.erase(deletion.kv().key());
            if (std::ssize(ahead) < holders_ || deletion.kv().key() == entry_.key)
              read();
          });
  }

  void hold(const pb::ResponseHeader& header) {
    entry_.held_since = header.revision();
    finish({});
  }

  void report_end(const call_status& status) override {
    std::exchange(done_, {})(status, std::exchange(entry_, {}));
  }

  std::string name_;
  /// The prefix of the keys in the same group.
  std::string group_;
  int holders_;
  queue_entry entry_;
  turn_handler done_;
};

class deletion_waiter final : public read_then_watch {
public:
  deletion_waiter(connection& to, std::string key, std::int64_t create_revision,
                  status_handler done)
      : read_then_watch{to}, key_{std::move(key)}, create_revision_{create_revision},
        done_{std::move(done)} {
    read();
  }

private:
  void read() override {
    pb::RangeRequest request;
    request.set_key(key_);
    request.set_keys_only(true);
    call(std::move(request), [this](const pb::RangeResponse& response) { wait(response); });
  }

  void wait(const pb::RangeResponse& response) {
    if (create_revision_ == 0 && !response.kvs().empty())
      create_revision_ = response.kvs(0).create_revision();
    if (response.kvs().empty() || response.kvs(0).create_revision() != create_revision_)
      finish({});
    else
      watch(deletions_of(key_), response.header().revision(),
            [this](const auto&, const auto&) { finish({}); });
  }

  void report_end(const call_status& status) override {
    std::exchange(done_, {})(status);
  }

  std::string key_;
  std::int64_t create_revision_;
  status_handler done_;
};

class queue_observer final : public read_then_watch {
public:
  using handler = std::function<void(const pb::RangeResponse&)>;

  queue_observer(connection& to, const std::string& name, handler on_change, status_handler on_end)
      : read_then_watch{to}, request_{first_in_queue(name)},
        on_change_{std::make_shared<const handler>(std::move(on_change))},
        on_end_{std::move(on_end)} {
    read();
  }

private:
  void read() override {
    call(request_, [this](const pb::RangeResponse& response) {
      pb::WatchCreateRequest changes;
      changes.set_key(request_.key());
      changes.set_range_end(request_.range_end());
      watch(std::move(changes), response.header().revision(),
            [this](const auto& event, const auto& header) { apply(event, header); });
      report(response.header(), response.kvs().empty() ? mvccpb::KeyValue{} : response.kvs(0));
    });
  }

  void apply(const mvccpb::Event& event, pb::ResponseHeader header) {
    if (!first_->key().empty() && event.kv().key() != first_->key())
      return;
    header.set_revision(event.kv().mod_revision());
    if (event.type() == mvccpb::Event::PUT)
      report(header, event.kv());
    else
      read();
  }

  void report(const pb::ResponseHeader& header, const mvccpb::KeyValue& first) {
    if (first_ && first_->key() == first.key() && first_->mod_revision() == first.mod_revision())
      return;
    first_ = first;
    pb::RangeResponse response;
    *response.mutable_header() = header;
    if (!first.key().empty())
      *response.add_kvs() = first;
    const auto on_change = on_change_;
    (*on_change)(response);
  }

  void report_end(const call_status& status) override {
    std::exchange(on_end_, {})(status);
  }

  pb::RangeRequest request_;
  /// Shared, so that the handler outlives an observer that it destroys.
  std::shared_ptr<const handler> on_change_;
  status_handler on_end_;
  /// As last reported. It has no key while the queue is empty.
  std::optional<mvccpb::KeyValue> first_;
};

} // namespace

std::string queue_key(const std::string& name, std::int64_t lease) {
  std::array<char, 17> digits{};
  char* end = std::to_chars(digits.data(), digits.data() + digits.size(), lease, 16).ptr;
  return name + "/" + std::string{digits.data(), end};
}

limited_wait_ptr wait_for_turn(connection& to, const std::string& name, std::int64_t lease,
                               const std::string& value, turn_handler done, const lock_mode& mode) {
  return std::make_unique<turn_waiter>(to, name, lease, value, std::move(done), mode);
}

pb::TxnRequest leave_queue(const queue_entry& entry) {
  auto request = if_created_at(entry.key, entry.create_revision);
  request.add_success()->mutable_request_delete_range()->set_key(entry.key);
  return request;
}

operation_ptr wait_for_deletion(connection& to, const std::string& key,
                                std::int64_t create_revision, status_handler done) {
  return std::make_unique<deletion_waiter>(to, key, create_revision, std::move(done));
}

pb::RangeRequest first_in_queue(const std::string& name) {
  return by_creation(name, pb::RangeRequest::ASCEND);
}

operation_ptr observe_queue(connection& to, const std::string& name,
                            queue_observer::handler on_change, status_handler on_end) {
  return std::make_unique<queue_observer>(to, name, std::move(on_change), std::move(on_end));
}

} // namespace troupe::clients
