#pragma once

#include "apps/troupe-bench/load/object_source.hpp"
#include "apps/troupe-bench/scenarios/scenarios.hpp"
#include "apps/troupe-bench/transport/single_call.hpp"

#include <map>

namespace troupe::bench {

/// Lists and counts all objects of a resource while the loop's other jobs continue.
class object_lister {
public:
  /// @param suffix of the sections in the report.
  object_lister(event_loop& loop, const object_source& objects, std::uint64_t keys_per_page,
                std::string suffix = {});

  /// @param revision 0 is the newest.
  void list_in_pages(connection& over, std::int64_t revision = 0);

  /// Like kube-apiserver, falls back to pages if the server lacks RangeStream.
  void list_as_stream(connection& over);

  void count(connection& over);

  /// Compares each result with the writes up to its revision. No write may be in flight.
  void finish(outcome& to) const;

private:
  struct list {
    std::string last_key;
    std::int64_t revision = 0, count = 0; // from the first page, or the last chunk
    key_digest digest = {};
    bool more = false, valid = true;
  };

  void append(const range_answer* part, list& to) const;

  event_loop& loop_;
  const object_source& objects_;
  std::uint64_t keys_per_page_;
  std::string suffix_;
  std::string end_;
  std::vector<list> lists_;
  std::vector<key_count> counts_;
  std::map<std::string, histogram> times_;
  decoder decoder_;
};

} // namespace troupe::bench
