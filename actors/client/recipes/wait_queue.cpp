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
      : read_then_watch{to}, name_{std::move(name)}, group_{kv::prefix(name_ + mode.group + "/")},
        holders_{mode.holders}, entry_{.key = queue_key(name_ + mode.group, lease)},
        done_{std::move(done)} {
    const kv::put put{entry_.key, value, {lease}};
    call(wire::txn_request{{kv::missing(entry_.key)},
                           {put, first_in_queue(name_)},
                           {wire::range_request{{entry_.key}}, first_in_queue(name_)}},
         [this, put, owner = mode.owner](const wire::txn_response& response) {
           joined(response, put, owner);
         });
  }

private:
  /// A semaphore's waiter tracks this many more predecessors than there are permits.
  static constexpr std::int64_t extra_predecessors = 64;

  void joined(const wire::txn_response& response, const kv::put& put, lease_id owner) {
    const auto* existing = pair_at(response, 0);
    entry_.create_revision = existing ? existing->create_revision : response.header.revision;
    const auto* first = pair_at(response, 1);
    if (owner != lease_id{})
      call(wire::txn_request{{kv::lease_of(put.key) == put.lease},
                             {kv::put{put.key, put.value, owner}}},
           [this](const auto&) { read(); });
    else if (first && first->key == entry_.key)
      hold(response.header);
    else
      read();
  }

  void read() override {
    wire::txn_request request{{kv::create_revision(entry_.key) == entry_.create_revision}};
    const auto add_predecessors = [&](kv::key_range keys, std::int64_t count) {
      request.on_success.emplace_back(
        wire::range_request{{.keys = std::move(keys), .limit = count, .keys_only = true},
                            wire::order::descending,
                            entry_.create_revision - 1});
    };
    // Any key in the first two ranges blocks this contender. The third range is its group.
    const auto all = kv::prefix(name_ + "/");
    if (holders_ == 1) {
      add_predecessors(all, 1);
    } else {
      add_predecessors(kv::between(all.key, group_.key), 1);
      add_predecessors(kv::between(group_.range_end, all.range_end), 1);
      if (holders_ != lock_mode::unlimited)
        add_predecessors(group_, holders_ + extra_predecessors);
    }
    call(std::move(request), [this](const wire::txn_response& response) { wait(response); });
  }

  void wait(const wire::txn_response& response) {
    if (!response.succeeded)
      return finish(
        {.code = grpc_code::not_found,
         .message = "the key was deleted, or its lease ended, while it waited for its turn"});
    const auto* blocker = pair_at(response, 0) ? pair_at(response, 0) : pair_at(response, 1);
    const auto& in_group = range_at(response, 2);
    if (!blocker && std::ssize(in_group.entries) < holders_)
      return hold(response.header);
    if (finish_if_overdue("the lock has another holder"))
      return;
    if (!blocker)
      return wait_for_permit(in_group, response.header.revision);
    // Two single keys and not the prefix, so that a release wakes only its successors.
    for (const auto& key : {blocker->key, entry_.key})
      read_after(deletions_of(key), response.header.revision);
  }

  /// Any holder can free a permit, so each waiter sees each deletion. It reads again only when too
  /// few of its predecessors remain to block it.
  void wait_for_permit(const wire::range_response& predecessors, std::int64_t revision) {
    std::set<std::string> ahead;
    for (const auto& pair : predecessors.entries)
      ahead.insert(pair.key);
    watch(deletions_of(group_), revision,
          [this, ahead = std::move(ahead)](const kv::event& deletion, const auto&) mutable {
            ahead.erase(deletion.current.key);
            if (std::ssize(ahead) < holders_ || deletion.current.key == entry_.key)
              read();
          });
  }

  void hold(const wire::response_header& header) {
    entry_.held_since = header.revision;
    finish({});
  }

  void report_end(const call_status& status) override {
    std::exchange(done_, {})(status, std::exchange(entry_, {}));
  }

  std::string name_;
  /// The keys of the same group.
  kv::key_range group_;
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
    call(wire::range_request{{.keys = key_, .keys_only = true}},
         [this](const wire::range_response& response) { wait(response); });
  }

  void wait(const wire::range_response& response) {
    if (create_revision_ == 0 && !response.entries.empty())
      create_revision_ = response.entries[0].create_revision;
    if (response.entries.empty() || response.entries[0].create_revision != create_revision_)
      finish({});
    else
      watch(deletions_of(key_), response.header.revision,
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
  using handler = std::function<void(const wire::range_response&)>;

  queue_observer(connection& to, const std::string& name, handler on_change, status_handler on_end)
      : read_then_watch{to}, request_{first_in_queue(name)},
        on_change_{std::make_shared<const handler>(std::move(on_change))},
        on_end_{std::move(on_end)} {
    read();
  }

private:
  void read() override {
    call(request_, [this](const wire::range_response& response) {
      watch({request_.range.keys}, response.header.revision,
            [this](const auto& event, const auto& header) { apply(event, header); });
      report(response.header, response.entries.empty() ? kv::entry{} : response.entries[0]);
    });
  }

  void apply(const kv::event& event, wire::response_header header) {
    if (!first_->key.empty() && event.current.key != first_->key)
      return;
    header.revision = event.current.mod_revision;
    if (!event.deleted)
      report(header, event.current);
    else
      read();
  }

  void report(const wire::response_header& header, const kv::entry& first) {
    if (first_ && first_->key == first.key && first_->mod_revision == first.mod_revision)
      return;
    first_ = first;
    wire::range_response response{header};
    if (!first.key.empty())
      response.entries.push_back(first);
    const auto on_change = on_change_;
    (*on_change)(response);
  }

  void report_end(const call_status& status) override {
    std::exchange(on_end_, {})(status);
  }

  wire::range_request request_;
  /// Shared, so that the handler outlives an observer that it destroys.
  std::shared_ptr<const handler> on_change_;
  status_handler on_end_;
  /// As last reported. It has no key while the queue is empty.
  std::optional<kv::entry> first_;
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

wire::txn_request leave_queue(const queue_entry& entry) {
  return {{kv::create_revision(entry.key) == entry.create_revision}, {kv::erase{entry.key}}};
}

operation_ptr wait_for_deletion(connection& to, const std::string& key,
                                std::int64_t create_revision, status_handler done) {
  return std::make_unique<deletion_waiter>(to, key, create_revision, std::move(done));
}

wire::range_request first_in_queue(const std::string& name) {
  return by_creation(name, wire::order::ascending);
}

operation_ptr observe_queue(connection& to, const std::string& name,
                            queue_observer::handler on_change, status_handler on_end) {
  return std::make_unique<queue_observer>(to, name, std::move(on_change), std::move(on_end));
}

} // namespace troupe::clients
