#pragma once

#include "actors/client/recipes/range_pager.hpp"
#include "apps/troupectl/connection/client.hpp"

#include <functional>
#include <memory>
#include <vector>

/// Reading what does not fit into one answer.
namespace troupe::ctl {

/// Gives the next page; false behind the last one.
using page_source = std::function<bool(pb::RangeResponse&)>;

struct paged_range {
  std::string key;
  std::string end;           // as in a Range: empty for `key` alone, a 0 byte for no end
  std::int64_t revision = 0; // 0: the newest when the first page is read
  bool keys_only = false;
  /// If set, only these keys of the range are read, at a revision above 0. Ascending.
  std::shared_ptr<const std::vector<std::string>> only = nullptr;
};

/// All keys that start with `prefix`; everything if it is empty.
paged_range range_of_prefix(const std::string& prefix);

/// The pairs of a range in the order of their keys, all as of one revision. A page is about 4 MiB;
/// the connection's own limit holds when pairs grow all of a sudden.
class range_pages {
public:
  range_pages(client& from, const paged_range& wanted);

  /// @throws call_failed, also when the revision is compacted before the end is reached.
  bool next(pb::RangeResponse& page);

  /// What all pages show; 0 before the first.
  std::int64_t revision() const {
    return wanted_.only ? wanted_.revision : pager_.revision();
  }

  /// How many pairs there are in all; 0 before the first page.
  std::int64_t count() const {
    return wanted_.only ? std::ssize(*wanted_.only) : pager_.count();
  }

private:
  pb::RangeResponse read();
  bool read_single_keys(pb::RangeResponse& page);

  client& from_;
  paged_range wanted_;
  clients::range_pager pager_;
  std::size_t single_keys_read_ = 0;
  /// etcd's default for --max-txn-ops.
  std::size_t reads_per_txn_ = 128;
};

/// The settings of `options` with a bound for what one answer may take of our memory, unless they
/// have their own.
client_options bounded(client_options options);

} // namespace troupe::ctl
