#pragma once

#include "actors/runtime/counters/counter.hpp"
#include "actors/runtime/counters/recent_events.hpp"
#include "actors/runtime/load/load_tracker.hpp"
#include "messages/clock.hpp"
#include "messages/rpc_table.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::metrics {

/// Status codes of gRPC: 0 (OK) to 16 (UNAUTHENTICATED).
inline constexpr std::size_t grpc_code_count = 17;

/// Versions that clients name in `client-api-version`. Metric labels never hold what a client sent
/// (checklist 118): a version of the form 3.N has a series of its own, everything else shares one.
struct api_versions {
  static constexpr std::size_t absent = 0;
  static constexpr std::size_t other = 1;
  static constexpr std::size_t first_minor = 2;
  /// 3.0 to 3.31.
  static constexpr std::size_t minors = 32;
  static constexpr std::size_t count = first_minor + minors;

  static constexpr std::size_t index_of(std::string_view version) {
    if (version.empty())
      return absent;
    if (version.size() < 3 || version.size() > 4 || version[0] != '3' || version[1] != '.')
      return other;
    std::size_t minor = 0;
    for (auto digit : version.substr(2)) {
      if (digit < '0' || digit > '9')
        return other;
      minor = minor * 10 + static_cast<std::size_t>(digit - '0');
    }
    bool leading_zero = version.size() == 4 && version[2] == '0';
    return minor < minors && !leading_zero ? first_minor + minor : other;
  }
};

/// 25 us to 13 s.
using latency_histogram = histogram<doubling_bounds<25 * microsecond, 20>>;

/// A call that took longer than `--warning-unary-request-duration`. Holds no text of the client.
struct slow_request {
  time_point ended;
  rpc_method method = rpc_method::kv_range;
  std::chrono::nanoseconds took{0};
  std::size_t request_bytes = 0;
  std::size_t response_bytes = 0;
  /// The gRPC status code.
  unsigned code = 0;
};

/// What the calls of one edge came to. Each edge has its own and alone counts in it, on its
/// multiplexer's thread; any thread reads.
class rpc_counters {
public:
  /// @param extensive also keeps how long calls take.
  /// @param load may be null.
  explicit rpc_counters(bool extensive = false, std::shared_ptr<load_tracker> load = nullptr)
      : durations_(extensive ? std::make_unique<durations>() : nullptr), load_(std::move(load)) {}

  /// A call began.
  void started(rpc_method method, std::string_view client_api_version) {
    const auto& shape = shape_of(method);
    row(method).started.add_alone();
    auto stream = shape.client_stream || shape.server_stream;
    clients_[stream ? 1 : 0][api_versions::index_of(client_api_version)].add_alone();
  }

  /// One message of the client.
  void received(rpc_method method) {
    row(method).received.add_alone();
  }

  /// So many messages to the client.
  void sent(rpc_method method, std::uint64_t messages = 1) {
    row(method).sent.add_alone(messages);
  }

  /// A call that began has ended, with this gRPC code. @pre code < grpc_code_count.
  /// @param only_read as in `rpc_answer`.
  void handled(rpc_method method, std::size_t code, std::chrono::nanoseconds took,
               bool only_read = false) {
    row(method).handled[code].add_alone();
    auto& by_success = only_read && method == rpc_method::kv_txn ? read_txns_ : row(method).took;
    by_success[code == 0 ? 1 : 0].observe_alone(took);
    if (has_latency(method))
      latency_.observe_alone(took);
    if (durations_)
      (*durations_)[static_cast<std::size_t>(method)].observe_alone(took);
  }

  /// Counts a response as load. Watch sessions count their events themselves. Thread-safe.
  void add_response_bytes(const load_source& call, std::size_t bytes) const {
    if (load_ && call.method != rpc_method::watch_watch)
      load_->add(call, {.bytes = bytes});
  }

  /// See `load_tracker::add_duration`. Thread-safe.
  void add_duration(const load_source& call, std::chrono::nanoseconds took,
                    std::size_t response_bytes) const {
    if (load_ && has_latency(call.method))
      load_->add_duration(call, took, response_bytes);
  }

  /// Of all calls with `has_latency`.
  const latency_histogram& latency() const {
    return latency_;
  }

  /// Thread-safe.
  void add_slow(const slow_request& request) {
    slow_.add(request);
  }

  /// Newest first.
  std::vector<slow_request> slow_requests() const {
    return slow_.newest_first();
  }

  /// The durations of failed calls, and of successful ones.
  using durations_by_success = std::array<request_histogram, 2>;

  const durations_by_success& read_txns() const {
    return read_txns_;
  }

  struct method_counters {
    counter started;
    counter received;
    counter sent;
    std::array<counter, grpc_code_count> handled;
    /// Without read-only transactions.
    durations_by_success took;
  };

  const method_counters& of(rpc_method method) const {
    return methods_[static_cast<std::size_t>(method)];
  }

  /// Null unless extensive.
  const call_histogram* duration_of(rpc_method method) const {
    return durations_ ? &(*durations_)[static_cast<std::size_t>(method)] : nullptr;
  }

  std::uint64_t requests(bool stream, std::size_t version) const {
    return clients_[stream ? 1 : 0][version].value();
  }

private:
  using durations = std::array<call_histogram, public_method_count>;

  method_counters& row(rpc_method method) {
    return methods_[static_cast<std::size_t>(method)];
  }

  std::array<method_counters, public_method_count> methods_;
  std::array<std::array<counter, api_versions::count>, 2> clients_;
  std::unique_ptr<durations> durations_;
  std::shared_ptr<load_tracker> load_;
  latency_histogram latency_;
  durations_by_success read_txns_;
  recent_events<slow_request> slow_;
};

} // namespace troupe::metrics
