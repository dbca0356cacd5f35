#include "apps/troupectl/help.hpp"

#include "messages/version.hpp"

#include <algorithm>
#include <ostream>
#include <set>

namespace troupe::ctl {

namespace {

struct two_columns {
  std::string left;
  std::string right;
};

/// Columns at tab stops, as Go's tabwriter sets them.
void print_columns(const std::vector<two_columns>& lines, std::ostream& out) {
  constexpr std::size_t tab = 8;
  std::size_t width = 0;
  for (const auto& line : lines)
    width = std::max(width, line.left.size() / tab + 1);
  for (const auto& line : lines)
    out << line.left << std::string(width - line.left.size() / tab, '\t') << line.right << '\n';
}

std::string spelled(const flag& one) {
  std::string out = one.letter == 0 ? "      --" : std::string{"  -"} + one.letter + ", --";
  auto preset = std::string{one.preset};
  if (one.kind == flag_kind::text)
    preset = '"' + preset + '"';
  if (one.kind == flag_kind::list)
    preset = '[' + preset + ']';
  bool boolean = one.kind == flag_kind::boolean;
  return out + std::string{one.name} + (boolean ? "[=" : "=") + preset + (boolean ? "]" : "");
}

void print_flags(std::string_view heading, std::vector<const flag*> flags, std::ostream& out) {
  std::ranges::sort(flags, {}, [](const flag* one) { return one->name; });
  std::vector<two_columns> lines;
  for (const auto* one : flags)
    lines.push_back({spelled(*one), std::string{one->help}});
  out << '\n' << heading << ":\n";
  print_columns(lines, out);
}

void print_indented(std::string_view heading, std::string_view text, std::string_view before,
                    std::ostream& out) {
  if (text.empty())
    return;
  out << '\n' << heading << ":\n";
  for (std::size_t at = 0; at < text.size();) {
    auto end = std::min(text.find('\n', at), text.size());
    auto line = text.substr(at, end - at);
    out << "  " << (line.empty() ? "" : before) << line << '\n';
    at = end + 1;
  }
}

/// A section of the program's list of commands.
struct job {
  std::string_view name;
  /// The first words of its commands.
  std::set<std::string_view> words;
};

const std::vector<job> jobs{
  {"KEYS", {"compaction", "del", "get", "put", "txn", "watch"}},
  {"BROWSING AND COPYING",
   {"diff", "export", "history", "import", "log", "ls", "make-mirror", "tree"}},
  {"LEASES AND LOCKS", {"elect", "lease", "lock"}},
  {"DIAGNOSIS", {"check", "du", "endpoint", "mesh", "status", "top"}},
  {"THE CLUSTER", {"alarm", "defrag", "downgrade", "member", "move-leader", "quota"}},
  {"BACKUP AND MIGRATION", {"backup", "migrate", "snapshot", "undo"}},
  {"DAMAGED DISKS", {"salvage", "verify"}},
  {"USERS AND ROLES", {"auth", "role", "user"}},
  {"THE HELM CHART", {"statefulset"}},
  {"THIS PROGRAM", {"completion", "help", "options", "version"}},
};

void print_by_job(const std::vector<two_columns>& lines, std::ostream& out) {
  for (const auto& [name, words] : jobs) {
    std::vector<two_columns> section;
    for (const auto& line : lines)
      if (const auto path = std::string_view{line.left}.substr(2);
          words.contains(path.substr(0, path.find(' '))))
        section.push_back(line);
    out << "\nCOMMANDS FOR " << name << ":\n";
    print_columns(section, out);
  }
}

/// All that can be run below `path`, by name; `lease grant` is listed as itself under the program
/// and as `grant` under its group.
void print_commands(std::string_view path, std::string_view program, std::ostream& out) {
  std::vector<two_columns> lines;
  for (const auto& one : commands(program)) {
    bool below = path.empty()
                 || (one.path.starts_with(path) && one.path.size() > path.size()
                     && one.path[path.size()] == ' ');
    if (below && one.run != nullptr && !(one.added && program == "etcdctl"))
      lines.push_back({"  " + std::string{one.path.substr(path.empty() ? 0 : path.size() + 1)},
                       std::string{one.brief}});
  }
  if (path.empty())
    lines.push_back({"  help", "Help about any command"});
  std::ranges::sort(lines, {}, &two_columns::left);
  if (path.empty() && program != "etcdctl" && program != "etcdutl")
    return print_by_job(lines, out);
  out << "\nCOMMANDS:\n";
  print_columns(lines, out);
}

constexpr std::string_view program_examples = "put greeting hello\n"
                                              "get greeting\n"
                                              "get --prefix /services/\n"
                                              "watch --prefix /services/\n"
                                              "--endpoints=127.0.0.1:2379 member list -w table\n"
                                              "snapshot save backup.db\n"
                                              "help get";

/// A group shows the first example of each of its commands.
std::string examples_of(const command* one, std::string_view program) {
  if (one == nullptr && program != "etcdutl")
    return std::string{program_examples};
  std::string result{one == nullptr ? "" : one->examples};
  for (const auto* below : commands_below(one == nullptr ? "" : one->path, program)) {
    const auto all = examples_of(below, program);
    result += all.substr(0, all.find('\n')) + '\n';
  }
  return result;
}

std::vector<const flag*> common_flags(std::string_view program) {
  std::vector<const flag*> result;
  for (const auto& one : global_flags_of(program))
    if (one.name == "endpoints" || one.name == "write-out" || one.name == "command-timeout")
      result.push_back(&one);
  return result;
}

std::string_view api_version() {
  return etcd_version.substr(0, etcd_version.rfind('.'));
}

} // namespace

int list_global_flags(context& it) {
  std::vector<const flag*> flags;
  for (const auto& one : global_flags_of(it.how.program))
    if (!one.added || !it.how.as_etcdctl())
      flags.push_back(&one);
  print_flags("The following options can be passed to any command", flags, it.out);
  return exit_success;
}

void print_help(const invocation& how, const command* one, std::ostream& out) {
  auto path = one == nullptr ? std::string_view{how.program} : one->path;
  const auto* purpose = how.as_etcdutl() ? "Tool for backups and data directories"
                                         : "Command-line client for Troupe and etcd v3";
  auto brief = one == nullptr ? purpose : one->brief;
  out << "NAME:\n  " << path << " - " << brief << "\n\nUSAGE:\n  " << how.program;
  if (one != nullptr)
    out << ' ' << one->path << (one->usage.empty() ? "" : " ") << one->usage;
  else
    out << " <command>";
  out << " [flags]\n";
  print_indented("EXAMPLES", examples_of(one, how.program), how.program + " ", out);
  if (one == nullptr) {
    print_flags("COMMON OPTIONS", common_flags(how.program), out);
    out << "\nVERSION:\n  " << etcd_version << '\n';
  }
  if (one == nullptr || one->run == nullptr) {
    out << "\nAPI VERSION:\n  " << api_version() << "\n\n";
    print_commands(one == nullptr ? "" : one->path, how.program, out);
  }
  std::vector<const flag*> own{&help_flag};
  std::vector<const flag*> inherited;
  auto add = [&](std::vector<const flag*>& to, std::span<const flag> flags) {
    for (const auto& each : flags)
      if (!each.added || !how.as_etcdctl())
        to.push_back(&each);
  };
  if (one != nullptr) {
    print_indented("DESCRIPTION", one->description, "", out);
    add(own, one->flags);
    auto blank = one->path.rfind(' ');
    if (const auto* group =
          blank == one->path.npos ? nullptr : find_command(one->path.substr(0, blank)))
      add(inherited, group->flags);
  }
  add(one == nullptr ? own : inherited, global_flags_of(how.program));
  print_flags("OPTIONS", own, out);
  if (one != nullptr)
    print_flags("GLOBAL OPTIONS", inherited, out);
  out << '\n';
}

} // namespace troupe::ctl
