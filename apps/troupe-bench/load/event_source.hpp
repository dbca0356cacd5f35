#pragma once

#include "apps/troupe-bench/load/object_text.hpp"
#include "apps/troupe-bench/load/sources.hpp"

namespace troupe::bench {

/// Creates Kubernetes events. About a thousand in a row share a lease, whose expiry deletes them.
class event_source : public call_source {
public:
  /// The calls up to `preload_calls` create `events` in batches, with TTLs that fall from
  /// `ttl_seconds` to a minute. Each later call creates one. Call 0 must end before others start.
  event_source(std::string prefix, std::uint64_t events, object_text text,
               std::uint64_t ttl_seconds);

  std::uint64_t preload_calls() const {
    return preload_calls_;
  }

  const std::string& prefix() const {
    return space_.prefix();
  }

  std::uint64_t bytes_per_event() const {
    return space_.key(0).size() + text_.size();
  }

  rpc_method method() const override;
  void request(std::uint64_t call, std::string& to) override;
  std::string judge(std::uint64_t call, std::string_view answer, instant sent, instant at) override;

private:
  bool is_grant(std::uint64_t call) const;

  key_space space_;
  object_text text_;
  std::uint64_t preload_calls_, ttl_seconds_;
  std::uint64_t next_number_ = 0;
  std::int64_t lease_ = 0; // the one granted last
  rpc_method method_ = rpc_method::kv_txn;
  decoder decoder_;
};

} // namespace troupe::bench
