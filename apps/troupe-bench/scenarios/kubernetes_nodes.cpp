#include "apps/troupe-bench/load/delivery_ledger.hpp"
#include "apps/troupe-bench/load/object_source.hpp"
#include "apps/troupe-bench/load/progress_job.hpp"
#include "apps/troupe-bench/load/watch_swarm.hpp"
#include "apps/troupe-bench/scenarios/scenarios.hpp"
#include "apps/troupe-bench/transport/single_call.hpp"
#include "storage/mvcc/key_range.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe::bench {

namespace {

constexpr std::uint32_t api_servers = 3;
constexpr std::uint64_t pods_per_page = 500;
constexpr std::uint64_t calls_in_flight = 128; // per resource
constexpr auto newest_revision = std::numeric_limits<std::int64_t>::max();

struct resource_shape {
  std::string name;
  std::uint64_t objects = 0, value_size = 0;
  double calls_per_second = 0;
  std::vector<object_source::verb> cycle;
};

/// One Kubernetes resource: its objects, their load, and a connection and a watch per API server.
class watched_resource {
public:
  /// Creates the objects and the watchers. The load has a fixed number of calls, so that a server
  /// that falls behind does not get less work.
  watched_resource(event_loop& loop, const settings& chosen, const resource_shape& shape)
      : name_{shape.name}, created_{shape.objects},
        over_{connect_all(loop, chosen, api_servers, large_window)},
        objects_{chosen.prefix + name_ + '/', shape.objects, shape.value_size, shape.cycle},
        watchers_{over_,
                  {.watchers = api_servers, .streams = api_servers, .prev_kv = true},
                  [this](std::uint32_t) { return objects_.prefix(); },
                  mvcc::prefix_end(objects_.prefix())},
        load_{objects_,
              over_,
              {.first = created_,
               .total = static_cast<std::uint64_t>(
                 std::ceil(shape.calls_per_second * chosen.duration_seconds)),
               .rate = shape.calls_per_second,
               .streams = std::min(created_, calls_in_flight)}} {
    prepare(loop, {objects_, over_, {.total = created_, .streams = calls_in_flight}},
            "the creation of the " + name_);
    // After a linearizable read a member has applied every creation, and will not report one.
    for (auto* each : over_)
      count_keys(loop, *each, objects_.prefix());
    caches_.fill(objects_.digest_at(newest_revision));
    watchers_.listen([this](std::uint32_t watcher, const watch_event& event, instant) {
      ledger_.event(watcher, event.mod_revision);
      caches_[watcher].replace(event.prev_mod_revision, event.deleted ? 0 : event.mod_revision);
      revisions_[watcher] = event.mod_revision;
    });
    watchers_.create();
    loop.finish([this] { return watchers_.created() == api_servers; }, "the watchers");
  }

  const object_source& objects() const {
    return objects_;
  }

  call_load& load() {
    return load_;
  }

  /// Returns the revision of the last event that all watchers have received, or 0.
  std::int64_t watched_revision() const {
    return std::ranges::min(revisions_);
  }

  /// Waits for the end of the load and for its events, and reports both.
  void finish(event_loop& loop, nanoseconds event_timeout, outcome& to) {
    loop.finish([this] { return load_.finished(); }, "responses");
    const auto writes = objects_.writes() - created_;
    ledger_.expect(writes);
    loop.run_until([this] { return ledger_.outstanding() == 0 || watchers_.failed() > 0; },
                   clock::now() + event_timeout);
    if (watchers_.failed() > 0)
      throw run_failed("a watcher failed: " + watchers_.errors().begin()->first);
    add_load(to, name_, load_.take(clock::now()));
    const auto section = "watches of " + name_;
    to.figures.add(section, "writes", unit::count, static_cast<double>(writes));
    add_faults(to, section, "missing events", ledger_.missing());
    add_faults(to, section, "repeated events", ledger_.repeated());
    add_faults(to, section, "unexpected events", ledger_.unexpected());
    add_faults(to, section, "wrong final states",
               api_servers - std::ranges::count(caches_, objects_.digest_at(newest_revision)));
  }

private:
  std::string name_;
  std::uint64_t created_;
  std::vector<connection*> over_;
  object_source objects_;
  watch_swarm watchers_;
  call_load load_;
  delivery_ledger ledger_{api_servers};
  std::array<key_digest, api_servers> caches_; // as each watcher's events leave the objects
  std::array<std::int64_t, api_servers> revisions_{};
};

/// Lists and counts all objects of a resource while the loop's other jobs continue.
class object_lister {
public:
  object_lister(event_loop& loop, const object_source& objects)
      : loop_{loop}, objects_{objects}, end_{mvcc::prefix_end(objects.prefix())} {}

  void list_in_pages(connection& over) {
    const auto begin = clock::now();
    list seen{.last_key = objects_.prefix()};
    std::string request;
    do {
      encode_page(seen.last_key + '\0', end_, pods_per_page, seen.revision, request);
      require_ok(call(loop_, over, rpc_method::kv_range, request,
                      [&](std::string_view page) { append(decoder_.range(page), seen); }),
                 "a page of a list");
    } while (seen.more && seen.valid);
    times_["paged list"].record(clock::now() - begin);
    lists_.push_back(seen);
  }

  /// Like kube-apiserver, falls back to pages if the server lacks RangeStream.
  void list_as_stream(connection& over) {
    const auto begin = clock::now();
    list seen{.last_key = objects_.prefix()};
    std::string request;
    encode_page(objects_.prefix(), end_, 0, 0, request);
    const auto end =
      call(loop_, over, rpc_method::kv_range_stream, request,
           [&](std::string_view chunk) { append(decoder_.range_chunk(chunk), seen); });
    if (end.code == grpc_code::unimplemented)
      return list_in_pages(over);
    require_ok(end, "RangeStream");
    times_["streamed list"].record(clock::now() - begin);
    lists_.push_back(seen);
  }

  void count(connection& over) {
    const auto begin = clock::now();
    counts_.push_back(count_keys(loop_, over, objects_.prefix()));
    times_["count"].record(clock::now() - begin);
  }

  /// Compares each result with the writes up to its revision. No write may be in flight.
  void finish(outcome& to) const {
    for (const auto& [name, times] : times_)
      to.figures.add(name, times);
    to.figures.add("checks", "lists", unit::count, static_cast<double>(lists_.size()));
    add_faults(to, "checks", "wrong lists", std::ranges::count_if(lists_, [&](const list& each) {
                 return !each.valid || each.revision == 0 || each.count != each.digest.keys
                        || each.digest != objects_.digest_at(each.revision);
               }));
    add_faults(to, "checks", "wrong counts", std::ranges::count_if(counts_, [&](key_count each) {
                 return each.keys != objects_.digest_at(each.revision).keys;
               }));
  }

private:
  struct list {
    std::string last_key;
    std::int64_t revision = 0, count = 0; // from the first page, or the last chunk
    key_digest digest = {};
    bool more = false, valid = true;
  };

  void append(const range_answer* part, list& to) const {
    if (part == nullptr || (part->more && part->kvs.empty()))
      throw run_failed("the server sent an invalid range response");
    for (const auto& each : part->kvs) {
      to.valid = to.valid && each.key > to.last_key && objects_.has_expected_value(each);
      to.last_key = each.key;
      to.digest.replace(0, each.mod_revision);
    }
    to.more = part->more;
    if (to.revision == 0) {
      to.revision = part->revision;
      to.count = part->count;
    }
  }

  event_loop& loop_;
  const object_source& objects_;
  std::string end_;
  std::vector<list> lists_;
  std::vector<key_count> counts_;
  std::map<std::string, histogram> times_;
  decoder decoder_;
};

} // namespace

outcome run_kubernetes_nodes(const settings& chosen) {
  using enum object_source::verb;
  event_loop loop{chosen};
  const auto servers = connect_all(loop, chosen, api_servers, large_window);
  require_empty_prefix(loop, *servers.front(), chosen.prefix);
  const auto nodes = static_cast<double>(chosen.nodes);
  watched_resource pods{loop,
                        chosen,
                        {.name = "pods",
                         .objects = 30 * chosen.nodes,
                         .value_size = chosen.value_size,
                         .calls_per_second = nodes / 25,
                         .cycle = {create, update, get, update, remove, update, get, update}}};
  watched_resource leases{loop,
                          chosen,
                          {.name = "leases",
                           .objects = chosen.nodes,
                           .value_size = 500,
                           .calls_per_second = nodes / 10,
                           .cycle = {update}}};
  object_lister lister{loop, pods.objects()};

  handshake(chosen, "begin");
  const usage_watch usage{chosen.server_pid};
  const auto begin = clock::now();
  progress_job bar;
  bar.show("seconds", static_cast<std::uint64_t>(std::ceil(chosen.duration_seconds)),
           [begin] { return static_cast<std::uint64_t>(in_seconds(clock::now() - begin)); });
  loop.add(bar);
  loop.add(pods.load());
  loop.add(leases.load());

  // The API servers take turns of three steps. Steps never overlap, and a compaction stays behind
  // the watchers, so it fails no list or watch however slow the server is.
  auto due = begin;
  const auto wait_for_next_step = [&] {
    due += seconds_of(chosen.duration_seconds / (3 * api_servers));
    loop.run_for(due - clock::now());
  };
  std::int64_t compacted = 0;
  int compactions = 0;
  for (auto* server : servers) {
    lister.list_in_pages(*server);
    wait_for_next_step();
    const auto revision = std::min(pods.watched_revision(), leases.watched_revision());
    lister.list_as_stream(*server);
    wait_for_next_step();
    lister.count(*server);
    if (revision > std::exchange(compacted, revision)) {
      std::string request;
      encode_compact(revision, request);
      require_ok(call(loop, *server, rpc_method::kv_compact, request, [](std::string_view) {}),
                 "a compaction");
      ++compactions;
    }
    wait_for_next_step();
  }

  outcome result;
  for (auto* each : {&pods, &leases})
    each->finish(loop, seconds_of(chosen.timeout_seconds), result);
  handshake(chosen, "end");
  lister.finish(result);
  result.figures.add("checks", "compactions", unit::count, compactions);
  result.figures.add("checks", "scheduled", unit::seconds, chosen.duration_seconds);
  usage.add_to(result.figures);
  return result;
}

} // namespace troupe::bench
