#include "actors/mesh/directory.hpp"
#include "actors/mesh/reminder_key.hpp"
#include "actors/runtime/text/count_text.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/command_line/time_text.hpp"
#include "apps/troupectl/diagnose/commands.hpp"
#include "apps/troupectl/text/table.hpp"
#include "apps/troupectl/transfer/range_pages.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <nlohmann/json.hpp>
#include <ostream>
#include <ranges>
#include <utility>

namespace troupe::ctl {

namespace {

const std::vector<flag> mesh_flags{
  {"prefix", flag_kind::text, "mesh/", "Key prefix of the mesh"},
};

struct mesh_process {
  /// Has only the address if the process is leaving, or is of a release without a key of its own.
  troupepb::MeshRecord record;
  std::size_t names = 0;
  bool has_offer = false;
  /// For each service that it offers or runs: the shards that it owns, and all of them.
  std::map<std::string, std::pair<std::uint32_t, std::uint32_t>> shards;

  std::string state() const {
    if (!record.problem().empty())
      return "unreachable";
    return has_offer || shards.empty() ? "ready" : "leaving";
  }
};

meshes::directory read_mesh(context& it, const std::string& prefix) {
  meshes::directory keys{prefix};
  range_pages pages{it.client(), {keys.range().key, keys.range().range_end}};
  kv::changes all;
  for (pb::RangeResponse page; pages.next(page);)
    for (const auto& pair : page.kvs())
      all.events.push_back({.current = {pair.key(),
                                        pair.value(),
                                        pair.create_revision(),
                                        pair.mod_revision(),
                                        pair.version(),
                                        {pair.lease()}}});
  keys.apply(all);
  return keys;
}

/// Returns the processes by address and run.
auto processes_of(const meshes::directory& keys) {
  using section = meshes::mesh_key::section;
  std::map<std::pair<std::string, std::uint64_t>, mesh_process> processes;
  for (const auto& [key, entry] : keys.entries()) {
    const auto& record = entry.record;
    if (record.run() == 0)
      continue;
    auto& process = processes[{record.address(), record.run()}];
    process.has_offer = process.has_offer || key.in == section::offers;
    if (key.in == section::processes) {
      process.record = record;
    } else if (key.in == section::names) {
      ++process.names;
    } else {
      auto& [owned, total] = process.shards[key.name];
      owned += key.in == section::owners ? 1 : 0;
      total = std::max(record.shards(), 1U);
    }
  }
  return processes;
}

using reminder_counts = std::map<std::string, std::int64_t>;

/// Counts the stored reminders that are due, for each service that has a handler for them.
reminder_counts count_overdue(context& it, const meshes::directory& keys,
                              const std::string& prefix) {
  const reminder::time now{std::chrono::milliseconds{wall_clock_ms()}};
  reminder_counts counts;
  for (const auto& [key, entry] : keys.entries())
    if (entry.record.reminders() && !counts.contains(key.name)) {
      pb::RangeRequest request;
      request.set_key(meshes::reminder_prefix(prefix, key.name));
      request.set_range_end(meshes::reminder_bound(request.key(), now));
      request.set_count_only(true);
      counts[key.name] = it.client().call(request).count();
    }
  return counts;
}

table_row mesh_row_of(context& it, const std::string& address, const mesh_process& process) {
  const auto known = [&](const std::string& text) { return text.empty() ? "-" : it.shown(text); };
  std::vector<std::string> shards;
  shards.reserve(process.shards.size());
  for (const auto& [name, counts] : process.shards)
    shards.push_back(fmt::format("{} {}/{}", it.shown(name), counts.first, counts.second));
  const auto& record = process.record;
  return {known(address),
          process.state(),
          known(record.host()),
          record.pid() != 0 ? std::to_string(record.pid()) : "-",
          known(record.version()),
          std::to_string(process.names),
          shards.empty() ? "-" : fmt::to_string(fmt::join(shards, ", "))};
}

std::string mesh_json_of(const std::string& address, const mesh_process& process,
                         const reminder_counts& overdue) {
  const auto& record = process.record;
  nlohmann::ordered_json json{
    {"address", address},          {"state", process.state()},
    {"problem", record.problem()}, {"host", record.host()},
    {"pid", record.pid()},         {"version", record.version()},
    {"names", process.names},      {"services", nlohmann::ordered_json::object()}};
  for (const auto& [name, counts] : process.shards) {
    json["services"][name] = {{"owned", counts.first}, {"shards", counts.second}};
    if (overdue.contains(name))
      json["services"][name]["overdue_reminders"] = overdue.at(name);
  }
  return json.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
}

int show_mesh(context& it) {
  it.refuse_surplus(2, "mesh takes a name and an id at most");
  const bool json = it.json_lines();
  const auto prefix = it.flags().text("prefix");
  const auto keys = read_mesh(it, prefix);
  auto processes = processes_of(keys);
  if (processes.empty())
    throw command_failed(
      exit_error, fmt::format("no process has keys under {}; see --prefix", it.shown(prefix)));
  if (!it.arguments.empty()) {
    const auto& name = it.arguments[0];
    const auto id = it.arguments.size() > 1 ? it.arguments[1] : "";
    const auto* owner = keys.owner_of(name, id);
    if (owner == nullptr)
      throw command_failed(exit_error,
                           fmt::format("no process hosts {} {}", it.shown(name), it.shown(id)));
    if (id.empty() != (owner->record.shards() == 0))
      throw command_failed(
        exit_bad_arguments,
        it.shown(name)
          + (id.empty() ? " has entities; add an id" : " is a singleton, and has no ids"));
    std::erase_if(processes,
                  [&](const auto& each) { return each.first.second != owner->record.run(); });
  }
  const auto overdue = count_overdue(it, keys, prefix);
  std::vector<table_row> rows{{"ADDRESS", "STATE", "HOST", "PID", "VERSION", "NAMES", "SHARDS"}};
  for (const auto& [id, process] : processes)
    if (json)
      it.out << mesh_json_of(id.first, process, overdue) << '\n';
    else
      rows.push_back(mesh_row_of(it, id.first, process));
  if (json)
    return exit_success;
  print_aligned(it.out, rows);
  for (const auto& [id, process] : processes)
    if (!process.record.problem().empty())
      it.out << it.shown(id.first) << ' ' << it.shown(process.record.problem()) << '\n';
  for (const auto& [name, count] : overdue)
    if (count > 0 && (it.arguments.empty() || it.arguments[0] == name))
      it.out << it.shown(name) << " has " << count_text(count, "overdue reminder") << '\n';
  return exit_success;
}

} // namespace

command mesh_command() {
  return {
    "mesh",
    "[options] [name [id]]",
    "Shows the processes of a mesh of C++ actors",
    show_mesh,
    mesh_flags,
    "mesh\n"
    "mesh rooms lobby\n"
    "mesh --prefix=chat/ -o json",
    "With the name of a singleton, or the name and id of an entity, it shows only the owner.\n"
    "A process that has crashed stays until its lease ends. One that only calls is not shown."};
}

} // namespace troupe::ctl
