#include "apps/troupectl/migrate/live_copy.hpp"

#include "apps/troupectl/changes/etcd_queries.hpp"
#include "apps/troupectl/commands/range_pages.hpp"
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

bool live_copy::has_page(const std::string& first_key, const pb::RangeResponse& page) {
  mvcc::key_range range{first_key, std::nullopt};
  if (page.more() && !page.kvs().empty())
    range.end = page.kvs().rbegin()->key() + '\0';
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

void live_copy::compare(context& it, const std::string& endpoint) {
  auto options = bounded(it.connection());
  options.endpoints = {endpoint};
  client member{options};
  auto everything = range_of_prefix("");
  everything.each_page_current = true;
  range_pages pages{member, everything};
  progress shown(it, "keys compared");
  std::int64_t done = 0;
  pb::RangeResponse page;
  do {
    const auto first_key = done == 0 ? everything.key : page.kvs().rbegin()->key() + '\0';
    retry_during_outage([&] {
      check_stop_();
      pages.next(page);
    });
    advance_to(page.header().revision());
    if (!has_page(first_key, page))
      throw command_failed(exit_error,
                           endpoint + " differs from the imported data at revision "
                             + std::to_string(replayer_.revision())
                             + "; look for a corrupt member with 'troupectl endpoint hashkv', and "
                               "leave it out of --endpoints");
    done += page.kvs_size();
    shown.update(done, done + page.count() - page.kvs_size());
  } while (page.more() && !page.kvs().empty());
  shown.hide();
  it.out << "Compared with " << it.for_out(endpoint) << ": the keys match\n" << std::flush;
}

} // namespace troupe::ctl
