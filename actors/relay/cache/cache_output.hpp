#pragma once

#include "messages/proto/rpc.pb.h"
#include "messages/rpc.hpp"

#include <cstdint>
#include <memory>
#include <vector>

namespace troupe::relays {

/// The calls that a cache needs upstream. The result of each is passed back with its id.
struct cache_calls {
  /// Sent with the token of `caller`.
  struct check {
    std::uint64_t id = 0;
    etcdserverpb::TxnRequest request;
    std::shared_ptr<const call_metadata> caller;
  };

  /// Sent as the relay's own user.
  struct page {
    std::uint64_t id = 0;
    etcdserverpb::RangeRequest request;
  };

  std::vector<check> checks;
  std::vector<page> pages;
};

/// What the host of a `cache_core` has to do.
struct cache_output {
  cache_calls calls;
  std::vector<call_event> forwarded;
  std::vector<rpc_answer> answers;
};

} // namespace troupe::relays
