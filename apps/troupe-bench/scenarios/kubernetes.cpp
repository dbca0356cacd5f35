#include "apps/troupe-bench/load/delivery_ledger.hpp"
#include "apps/troupe-bench/load/sources.hpp"
#include "apps/troupe-bench/load/watch_swarm.hpp"
#include "apps/troupe-bench/scenarios/scenarios.hpp"
#include "storage/mvcc/key_range.hpp"

namespace troupe::bench {

namespace {

/// Call i updates key i modulo the key count as kube-apiserver does: a transaction puts the key if
/// its revision is the last one seen, and otherwise reads it.
class update_source : public call_source {
public:
  explicit update_source(const settings& chosen)
      : space_{chosen.prefix, chosen.key_size, chosen.seed}, value_size_{chosen.value_size},
        revisions_(chosen.keys) {}

  rpc_method method() const override {
    return rpc_method::kv_txn;
  }

  void request(std::uint64_t call, std::string& to) override {
    const auto number = call % revisions_.size();
    encode_compare_and_put(space_.key(number), revisions_[number], space_.value(call, value_size_),
                           to);
  }

  std::string judge(std::uint64_t call, std::string_view answer, instant, instant) override {
    const auto* update = decoder_.compare_and_put(answer);
    if (update == nullptr)
      return "malformed transaction response";
    revisions_[call % revisions_.size()] = update->mod_revision;
    applied_ += update->succeeded ? 1 : 0;
    return {};
  }

  /// Returns the number of transactions whose comparison succeeded.
  std::uint64_t applied() const {
    return applied_;
  }

private:
  key_space space_;
  std::uint64_t value_size_;
  std::vector<std::int64_t> revisions_; // by key number; 0 if the key does not exist
  std::uint64_t applied_ = 0;
  decoder decoder_;
};

/// Lists the prefix repeatedly, one page per call. All pages of a list are read at the revision of
/// its first. Supports one call in flight.
class page_source : public call_source {
public:
  explicit page_source(const settings& chosen)
      : prefix_{chosen.prefix}, page_size_{chosen.keys_per_range} {}

  rpc_method method() const override {
    return rpc_method::kv_range;
  }

  void request(std::uint64_t, std::string& to) override {
    encode_page(revision_ == 0 ? prefix_ : next_key_, mvcc::prefix_end(prefix_), page_size_,
                revision_, to);
  }

  std::string judge(std::uint64_t, std::string_view answer, instant, instant) override {
    const auto* page = decoder_.range(answer);
    if (page == nullptr || page->kvs.empty() || page->kvs.size() > page_size_)
      return "a page is malformed, empty or over its limit";
    if (revision_ == 0) {
      revision_ = page->revision;
      remaining_ = page->count;
    }
    remaining_ -= std::ssize(page->kvs);
    if (page->more) {
      next_key_ = std::string{page->kvs.back().key} + '\0';
      return {};
    }
    revision_ = 0;
    ++lists_;
    return remaining_ == 0 ? "" : "the pages of a list do not add up to its count";
  }

  /// Returns the number of completed lists.
  std::uint64_t lists() const {
    return lists_;
  }

private:
  std::string prefix_;
  std::uint64_t page_size_;
  std::int64_t revision_ = 0; // of the list in progress; 0 between lists
  std::int64_t remaining_ = 0;
  std::string next_key_;
  std::uint64_t lists_ = 0;
  decoder decoder_;
};

} // namespace

outcome run_kubernetes(const settings& chosen) {
  event_loop loop{chosen};
  const auto over = connect_all(loop, chosen, chosen.connections, large_window);

  update_source updates{chosen};
  prepare(loop, {updates, over, {.total = chosen.keys, .streams = chosen.streams}},
          "the creation of the keys");
  const auto created = updates.applied();
  std::vector<granted_lease> leases;
  grant_source grants{chosen.ttl_seconds, &leases};
  prepare(loop, {grants, over, {.total = chosen.leases, .streams = chosen.streams}},
          "the lease grants");

  delivery_ledger ledger{1};
  watch_swarm watcher{over,
                      {.watchers = 1, .streams = 1, .prev_kv = true},
                      [&](std::uint32_t) { return chosen.prefix; },
                      mvcc::prefix_end(chosen.prefix)};
  watcher.listen(
    [&](std::uint32_t, const watch_event& event, instant) { ledger.event(0, event.mod_revision); });
  watcher.create();
  loop.finish([&] { return watcher.created() == 1; }, "the watcher");

  const auto duration = seconds_of(chosen.duration_seconds);
  renewal_source renewals{leases};
  page_source pages{chosen};
  call_load update_load{
    updates,
    over,
    {.first = chosen.keys, .duration = duration, .rate = chosen.rate, .streams = chosen.streams}};
  call_load renewal_load{
    renewals, over, {.duration = duration, .rate = chosen.renewal_rate, .keep_streams = true}};
  call_load page_load{pages, over, {.duration = duration, .rate = chosen.page_rate}};

  handshake(chosen, "begin");
  const usage_watch usage{chosen.server_pid};
  for (auto* each : {&update_load, &renewal_load, &page_load})
    loop.add(*each);
  loop.finish(
    [&] { return update_load.finished() && renewal_load.finished() && page_load.finished(); },
    "responses");
  const auto applied = updates.applied() - created;
  ledger.expect(applied);
  loop.run_until([&] { return ledger.outstanding() == 0 || watcher.failed() > 0; },
                 clock::now() + seconds_of(chosen.timeout_seconds));
  handshake(chosen, "end");
  if (watcher.failed() > 0)
    throw run_failed("the watcher failed: " + watcher.errors().begin()->first);

  outcome result;
  const auto updated = update_load.take(clock::now());
  add_load(result, "update", updated);
  add_load(result, "lease renewal", renewal_load.take(clock::now()));
  add_load(result, "page", page_load.take(clock::now()));
  const auto count = [&](const char* name, std::uint64_t number) {
    result.figures.add("checks", name, unit::count, static_cast<double>(number));
  };
  count("applied updates", applied);
  count("conflicts", updated.succeeded - applied);
  count("complete lists", pages.lists());
  add_faults(result, "checks", "missing events", ledger.missing());
  add_faults(result, "checks", "repeated events", ledger.repeated());
  add_faults(result, "checks", "unexpected events", ledger.unexpected());
  usage.add_to(result.figures);
  return result;
}

} // namespace troupe::bench
