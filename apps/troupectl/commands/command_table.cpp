#include "apps/troupectl/backup/commands.hpp"
#include "apps/troupectl/browse/commands.hpp"
#include "apps/troupectl/diagnose/commands.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/globals.hpp"
#include "apps/troupectl/migrate/commands.hpp"
#include "apps/troupectl/quota/commands.hpp"
#include "apps/troupectl/repair/commands.hpp"
#include "apps/troupectl/statefulset/commands.hpp"
#include "apps/troupectl/undo/commands.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::ctl {

std::span<const command> commands(std::string_view program) {
  static const auto all = [] {
    auto result = etcdctl_commands();
    for (const auto& folder :
         {diagnose_commands(), browse_commands(), undo_commands(), quota_commands(),
          backup_commands(), repair_commands(), statefulset_commands(), migrate_commands()})
      for (const auto& one : folder)
        result.emplace_back(one).added = true;
    return result;
  }();
  if (program != "etcdutl")
    return all;
  static const auto table = etcdutl_commands();
  return table;
}

std::span<const flag> global_flags_of(std::string_view program) {
  const auto select = [](auto keep) {
    std::vector<flag> result;
    for (const auto flags : {global_flags(), added_global_flags()})
      std::ranges::copy_if(flags, std::back_inserter(result), keep);
    return result;
  };
  static const auto all = select([](const flag&) { return true; });
  static const auto of_etcdutl =
    select([](const flag& one) { return one.name == "write-out" || one.name == "version"; });
  if (program == "etcdctl")
    return global_flags();
  return program == "etcdutl" ? of_etcdutl : all;
}

std::string_view name_of(const command& one) {
  return one.path.substr(one.path.rfind(' ') + 1);
}

std::vector<const command*> commands_below(std::string_view path, std::string_view program) {
  std::vector<const command*> result;
  for (const auto& one : commands(program)) {
    auto blank = one.path.rfind(' ');
    bool hidden = one.added && program == "etcdctl";
    if ((blank == one.path.npos ? std::string_view{} : one.path.substr(0, blank)) == path
        && !hidden)
      result.push_back(&one);
  }
  return result;
}

const command* find_command(std::string_view path) {
  for (const auto& one : commands())
    if (one.path == path)
      return &one;
  return nullptr;
}

} // namespace troupe::ctl
