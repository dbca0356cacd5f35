#include "apps/troupectl/repair/commands.hpp"

#include "actors/runtime/log/log.hpp"
#include "apps/troupectl/repair/salvage_run.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "apps/troupectl/system/output_path.hpp"
#include "apps/troupectl/text/json_line.hpp"
#include "apps/troupectl/text/safe_text.hpp"
#include "apps/troupectl/transfer/restoring.hpp"

#include <filesystem>
#include <fmt/format.h>
#include <ostream>

namespace troupe::ctl {

namespace {

const std::vector<flag> salvage_flags{
  {"to", flag_kind::text, "", "Snapshot file to create"},
};

std::string unapplied_path(const std::string& output) {
  return output + ".unapplied.jsonl";
}

void print_salvage(context& it, const salvage_run& run, const std::string& output) {
  const bool is_complete = run.shortfalls().empty();
  if (it.json_lines()) {
    for (const auto& shortfall : run.shortfalls())
      it.out << R"({"lacks":)" << readable_json(shortfall) << "}\n";
    it.out << fmt::format(R"({{"revision":{},"complete":{})", run.revision(), is_complete)
           << (run.unapplied().empty() ? ""
                                       : R"(,"unapplied":)" + readable_json(unapplied_path(output)))
           << "}\n";
    return;
  }
  it.out << fmt::format("Snapshot saved at {}, with revision {}.\n", safe_line(output),
                        run.revision())
         << (is_complete ? "It is complete.\n" : "It is INCOMPLETE:\n");
  for (const auto& shortfall : run.shortfalls())
    it.out << "  " << safe_line(shortfall) << ".\n";
  if (!run.unapplied().empty())
    it.out << fmt::format(
      "The puts without conditions among them are in {}, for `troupectl import`. Keys: {}.\n",
      safe_line(unapplied_path(output)), run.unapplied().size());
}

int salvage(context& it) try {
  const auto& output = it.flags().text("to");
  require_usage(!it.arguments.empty() && !output.empty(),
                "salvage expects data directories, and --to FILE");
  it.json_lines(); // refuses other formats before the work
  refuse_member_files(output);
  for (const auto& path : {output, unapplied_path(output)})
    if (std::filesystem::exists(path))
      throw command_failed(exit_error, path + " already exists; choose another name");
  log::configure({.least = log::level::error}); // The replay would log each change of users.
  restore_progress shown{it};
  const interrupt on_signal{[&] { shown.cancel(); }};
  auto file = temporary_file::locked(output + ".part");
  const salvage_run run{it.arguments, [&] { shown.check_canceled(); }};
  run.save(file);
  if (!run.unapplied().empty()) {
    auto lines = temporary_file::locked(unapplied_path(output) + ".part");
    for (const auto& [key, line] : run.unapplied())
      lines.write(line + '\n');
    lines.commit(unapplied_path(output));
  }
  file.commit(output);
  print_salvage(it, run, output);
  return run.shortfalls().empty() ? exit_success : exit_error;
} catch (const restore_canceled&) {
  throw command_failed(exit_interrupted, "interrupted; no snapshot was written");
} catch (...) {
  rethrow_restore_error();
}

} // namespace

std::vector<command> repair_commands() {
  return {
    {"verify",
     "<data directory> [<WAL directory>]",
     "Checks the files of a stopped member for damage",
     verify_directory,
     {},
     "verify /var/lib/troupe",
     "Reads every table, blob file and log segment, and compares the keys with the state hash.\n"
     "It changes nothing. The exit status is 1 if it finds damage."},
    {"salvage", "[options] <data directories> --to <file>",
     "Makes a snapshot from what is readable in stopped members' directories", salvage,
     salvage_flags,
     "salvage /var/lib/troupe --to salvaged.db\n"
     "salvage copy-of-a copy-of-b copy-of-c --to salvaged.db",
     "What one directory lacks comes from the others. It changes none of them, and needs room for\n"
     "the keys in $TMPDIR or /var/tmp. If the snapshot is incomplete, it lists what is missing, "
     "and\n"
     "the exit status is 1. Restore it on every member with `snapshot restore`."},
  };
}

} // namespace troupe::ctl
