#include "actors/sim/scenario/author_check.hpp"

#include "storage/mvcc/record.hpp"

#include <fmt/format.h>

namespace troupe::sim {

void author_check::on_put(const std::string& value, const call_metadata& sender) {
  by_value_[value] = {sender.common_name, sender.remote};
}

void author_check::judge() {
  for (node_number node = 1; node <= cluster_.size(); ++node)
    if (cluster_.node(node).is_up())
      cluster_.node(node).data().engine->latest().visit_all_versions(
        {}, std::nullopt, false, [&](std::string_view, std::int64_t, auto record) {
          if (record)
            judge_version(node, *record);
          return cluster_.failure().empty();
        });
}

void author_check::judge_version(node_number node, std::string_view record) {
  mvcc::key_head head;
  const auto put = by_value_.find(record.substr(mvcc::decode_head(record, head)));
  if (put == by_value_.end())
    return;
  const auto& [name, address] = put->second;
  const auto found = decode_stamp(mvcc::stamp_of_version(record));
  if (!found || found->name != name || found->address != address
      || found->why != stamp::cause::write)
    cluster_.report(fmt::format("n{} has the author '{}' for the put of {} by '{}@{}'", node,
                                found ? found->name + "@" + found->address : "unknown", put->first,
                                name, address));
}

} // namespace troupe::sim
