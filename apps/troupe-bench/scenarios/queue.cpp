#include "apps/troupe-bench/load/sources.hpp"
#include "apps/troupe-bench/scenarios/scenarios.hpp"
#include "apps/troupe-bench/transport/single_call.hpp"
#include "storage/mvcc/key_range.hpp"

#include <array>
#include <utility>

namespace troupe::bench {

namespace {

constexpr std::array queue_steps{rpc_method::kv_put, rpc_method::kv_range,
                                 rpc_method::kv_delete_range};

/// In turn appends an item, gets the first item and deletes it. Supports one call in flight.
class queue_source : public call_source {
public:
  /// The first `backlog` keys of `space` must exist, and its keys must sort by number.
  queue_source(key_space space, std::uint64_t backlog, std::uint64_t value_size)
      : space_{std::move(space)}, backlog_{backlog}, value_size_{value_size} {}

  rpc_method method() const override {
    return step_;
  }

  void request(std::uint64_t call, std::string& to) override {
    step_ = queue_steps[call % queue_steps.size()];
    head_ = call / queue_steps.size();
    if (step_ == rpc_method::kv_put)
      encode_put(space_.key(head_ + backlog_), space_.value(head_ + backlog_, value_size_), 0, to);
    else if (step_ == rpc_method::kv_range)
      encode_range(space_.prefix(), mvcc::prefix_end(space_.prefix()), 1, false, to);
    else
      encode_delete(space_.key(head_), to);
  }

  std::string judge(std::uint64_t, std::string_view answer, instant, instant) override {
    if (step_ != rpc_method::kv_range)
      return {};
    const auto* first = decoder_.range(answer);
    if (first == nullptr || first->kvs.size() != 1 || first->kvs[0].key != space_.key(head_)
        || first->kvs[0].value != space_.value(head_, value_size_)
        || std::cmp_not_equal(first->count, backlog_ + 1))
      return "the queue has the wrong first item or length";
    return {};
  }

private:
  key_space space_;
  std::uint64_t backlog_, value_size_;
  rpc_method step_ = rpc_method::kv_put;
  std::uint64_t head_ = 0;
  decoder decoder_;
};

} // namespace

outcome run_queue(const settings& chosen) {
  event_loop loop{chosen};
  const auto over = connect_all(loop, chosen, 1, large_window);
  require_empty_prefix(loop, *over.front(), chosen.prefix);
  const key_space space{chosen.prefix, 15, 0}; // keys of under 16 characters sort by number
  put_source backlog{space, chosen.keys, chosen.value_size};
  prepare(loop, {backlog, over, {.total = chosen.keys, .streams = 64}}, "the puts of the backlog");

  queue_source source{space, chosen.keys, chosen.value_size};
  call_load load{source, over, {.total = chosen.total * queue_steps.size()}};
  handshake(chosen, "begin");
  const usage_watch usage{chosen.server_pid};
  loop.add(load);
  loop.finish([&] { return load.finished(); }, "responses");
  handshake(chosen, "end");
  outcome result;
  add_load(result, "queue", load.take(clock::now()));
  usage.add_to(result.figures);
  return result;
}

} // namespace troupe::bench
