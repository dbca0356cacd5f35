#include "apps/troupe-bench/transport/single_call.hpp"

#include "actors/client/dial/token_errors.hpp"
#include "apps/troupe-bench/transport/wire.hpp"
#include "storage/mvcc/key_range.hpp"

namespace troupe::bench {

namespace {

struct call_listener : stream_listener {
  std::function<void(std::string_view)> on_response;
  std::optional<stream_end> end;

  void on_message(std::string_view message, instant) override {
    on_response(message);
  }

  void on_end(const stream_end& status, instant) override {
    end = status;
  }
};

} // namespace

stream_end call(event_loop& loop, connection& over, rpc_method method, std::string_view request,
                std::function<void(std::string_view)> on_response) {
  call_listener listener;
  listener.on_response = std::move(on_response);
  for (int retries = 0;; ++retries) {
    listener.end.reset();
    over.open(method, request, true, listener);
    loop.finish([&] { return listener.end.has_value(); }, "a response");
    if (!dial::is_token_error(listener.end->message) || retries == dial::max_token_retries)
      return *listener.end;
    loop.log_in(over);
  }
}

void require_ok(const stream_end& end, const std::string& what) {
  if (!end.ok())
    throw run_failed(what + " failed: " + describe(end));
}

key_count count_keys(event_loop& loop, connection& over, const std::string& prefix) {
  std::string request;
  encode_count(prefix.empty() ? std::string(1, '\0') : prefix, mvcc::prefix_end(prefix), request);
  decoder responses;
  const range_answer* counted = nullptr;
  require_ok(call(loop, over, rpc_method::kv_range, request,
                  [&](std::string_view response) { counted = responses.range(response); }),
             "counting the keys of " + prefix);
  if (counted == nullptr)
    throw run_failed("the server sent an invalid range response");
  return {counted->count, counted->revision};
}

void compact(event_loop& loop, connection& over, std::int64_t revision) {
  std::string request;
  encode_compact(revision, request);
  require_ok(call(loop, over, rpc_method::kv_compact, request, [](std::string_view) {}),
             "a compaction");
}

void require_empty_prefix(event_loop& loop, connection& over, const std::string& prefix) {
  if (count_keys(loop, over, prefix).keys > 0)
    throw run_failed("keys with the prefix " + prefix + " exist; delete them or change --prefix");
}

void require_empty_store(event_loop& loop, connection& over) {
  if (count_keys(loop, over, "").keys > 0)
    throw run_failed("the store has other keys, whose history this load would compact; use an "
                     "empty cluster, or add --compact-other-keys");
}

} // namespace troupe::bench
