#include "apps/troupectl/migrate/live_copy.hpp"

#include "apps/troupectl/changes/etcd_queries.hpp"
#include "apps/troupectl/migrate/outage.hpp"
#include "apps/troupectl/progress.hpp"
#include "storage/mvcc/digest.hpp"

#include <ostream>

namespace troupe::ctl {

void live_copy::update(client& cluster) {
  advance_to(retry_during_outage([&] {
    check_stop_();
    return catch_up(cluster).revision();
  }));
}

void live_copy::advance_to(std::int64_t revision) {
  while (replayer_.revision() < revision) {
    check_stop_();
    // This skips the changes that the snapshot has, and compactions.
    const auto* change = spool_.next();
    if (change != nullptr && change->revision() > replayer_.revision())
      replayer_.apply(*change);
  }
  if (replayer_.revision() > revision)
    throw command_failed(exit_error, "etcd's revision fell from "
                                       + std::to_string(replayer_.revision()) + " to "
                                       + std::to_string(revision));
}

// etcd walks its index up to the end of a range whatever the limit, so the range must be short.
pb::RangeRequest live_copy::page_request(const std::string& first_key) {
  constexpr std::size_t page_bytes = 4 << 20;
  constexpr std::int64_t page_keys = 10'000;
  constexpr std::int64_t room_for_new_keys = 32;
  pb::RangeRequest request;
  request.set_key(first_key);
  request.set_range_end(std::string(1, '\0'));
  std::size_t bytes = 0;
  std::int64_t keys = 0;
  const auto add = [&](const mvcc::key_value_view& pair) {
    const bool fits = bytes < page_bytes && keys++ < page_keys;
    bytes += pair.key.size() + pair.value.size();
    if (!fits)
      request.set_range_end(std::string{pair.key});
    return fits;
  };
  replayer_.store().snapshot()->visit({first_key, std::nullopt}, replayer_.revision(), add);
  request.set_limit(keys + room_for_new_keys);
  return request;
}

bool live_copy::has_page(const mvcc::key_range& range, const pb::RangeResponse& page) {
  std::uint64_t difference = 0;
  for (const auto& pair : page.kvs())
    difference += pair_hash(pair);
  const auto result = replayer_.store().snapshot()->visit(range, replayer_.revision(),
                                                          [&](const mvcc::key_value_view& pair) {
                                                            difference -= mvcc::hash_of(pair);
                                                            return true;
                                                          });
  return result == errc::none && difference == 0;
}

void live_copy::compare(context& it, const std::string& endpoint, std::int64_t expected_keys) {
  const auto member = it.client_of({endpoint});
  progress shown(it, "keys compared");
  std::int64_t done = 0;
  for (std::optional first_key = std::string(1, '\0'); first_key;) {
    const auto request = page_request(*first_key);
    const auto page = retry_during_outage([&] {
      check_stop_();
      return member->call(request);
    });
    auto range = mvcc::key_range::of(request.key(), request.range_end());
    if (page.more() && !page.kvs().empty())
      range.end = page.kvs().rbegin()->key() + '\0';
    advance_to(page.header().revision());
    if (!has_page(range, page))
      throw command_failed(
        exit_error,
        endpoint + " differs from the imported data at revision "
          + std::to_string(replayer_.revision())
          + "; look for a corrupt member with 'troupectl endpoint hashkv --cluster', and "
            "leave it out of --endpoints");
    done += page.kvs_size();
    shown.update(done, std::max(done, expected_keys));
    first_key = range.end;
  }
  shown.hide();
  it.out << "Compared with " << it.for_out(endpoint) << ": the keys match\n" << std::flush;
}

} // namespace troupe::ctl
