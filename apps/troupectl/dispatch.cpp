#include "apps/troupectl/dispatch.hpp"

#include "actors/grpc/status_table.hpp"
#include "actors/runtime/text/nearest.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/help.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/safe_text.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <cstdlib>
#include <iterator>
#include <ostream>
#include <sstream>

namespace troupe::ctl {

namespace {

std::string group_of(std::string_view path) {
  auto blank = path.rfind(' ');
  return blank == path.npos ? std::string{} : std::string{path.substr(0, blank)};
}

/// Whether the flag that `token` spells takes the next argument as its value; one that nobody
/// knows does.
bool takes_next(std::string_view token, const std::vector<const flag*>& known) {
  if (token.find('=') != token.npos || token.size() < 2 || (token[1] != '-' && token.size() > 2))
    return false;
  for (const auto* one : known) {
    bool meant = token[1] == '-' ? one->name == token.substr(2) : one->letter == token[1];
    if (meant)
      return one->kind != flag_kind::boolean;
  }
  return true;
}

/// The index of the first argument that is neither a flag nor the value of one; npos if none.
std::size_t first_word(const std::vector<std::string>& arguments,
                       const std::vector<const flag*>& known) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const auto& one = arguments[i];
    if (one == "--")
      break;
    if (!one.starts_with('-'))
      return i;
    if (takes_next(one, known))
      ++i;
  }
  return std::string::npos;
}

/// By its whole name, its other name, or a beginning that only one command has.
const command* choose(const std::vector<const command*>& choices, std::string_view word) {
  for (const auto* one : choices)
    if (name_of(*one) == word || (!one->alias.empty() && one->alias == word))
      return one;
  const command* found = nullptr;
  for (const auto* one : choices) {
    if (!name_of(*one).starts_with(word) && !(!one->alias.empty() && one->alias.starts_with(word)))
      continue;
    if (found != nullptr)
      return nullptr;
    found = one;
  }
  return found;
}

std::vector<const command*> sorted_by_name(std::vector<const command*> all) {
  std::ranges::sort(all, {}, [](const command* one) { return name_of(*one); });
  return all;
}

/// `path`: the group that has no such command; empty: the program.
[[noreturn]] void refuse_unknown(const invocation& how, std::string_view path,
                                 const std::string& word) {
  auto caller = how.program + (path.empty() ? "" : " ") + std::string{path};
  auto text = "unknown command \"" + word + "\" for \"" + caller + "\"\n";
  std::string suggestions, all;
  for (const auto* one : sorted_by_name(commands_below(path, how.program))) {
    constexpr std::size_t close = 2; // as cobra has it
    auto name = name_of(*one);
    all += "\t" + std::string{name} + "\n";
    if (name.starts_with(word) || options::edits(word, name) <= close)
      suggestions += "\t" + std::string{name} + "\n";
  }
  if (!suggestions.empty())
    text += "\nDid you mean this?\n" + suggestions;
  if (!path.empty())
    text += "\nThere are:\n" + all;
  if (!suggestions.empty() || !path.empty())
    text += "\n";
  throw command_failed(exit_error, text + "Run '" + caller + " --help' for usage.");
}

/// Of ETCDCTL_API; empty unless it names an API that we do not have.
std::string unsupported_api() {
  const char* wanted = std::getenv("ETCDCTL_API");
  return wanted == nullptr || std::string_view{wanted} == "3" ? "" : wanted;
}

/// What the process ends with where the failure alone would say `code`.
int failure_of(const command* one, int code) {
  return one == nullptr || one->failure == 0 ? code : one->failure;
}

/// Whether the arguments are only the word "help", and the command takes no key, name or file that
/// the word could be.
bool asks_for_help(const command& one, const std::vector<std::string>& arguments) {
  if (arguments.size() != 1 || arguments[0] != "help")
    return false;
  static constexpr auto never_text =
    std::to_array<std::string_view>({"<ttl>", "<leaseID>", "<memberID>", "<transferee-member-id>",
                                     "<revision>", "<TARGET_VERSION>", "<bash|zsh|fish>"});
  return one.usage.empty() || one.usage == "[options]"
         || std::ranges::any_of(never_text, [&](std::string_view placeholder) {
              return one.usage.find(placeholder) != std::string_view::npos;
            });
}

/// A flag that was meant by `text`, an error of pflag; empty if nothing is near.
std::string suggestion(const std::string& text, const std::vector<const flag*>& known) {
  constexpr std::string_view start = "unknown flag: --";
  if (!text.starts_with(start))
    return {};
  std::vector<std::string_view> names;
  for (const auto* one : known)
    names.push_back(one->name);
  auto close = options::nearest(std::string_view{text}.substr(start.size()), names);
  return close.empty() ? std::string{} : "Did you mean --" + std::string{close} + "?\n";
}

void print_error(const invocation& how, const terminal& streams, std::string_view heading,
                 std::string_view text) {
  streams.err << heading << safe_text_if(how.makes_safe(streams.err_is_terminal), text) << '\n';
}

void print_connection_error(const invocation& how, const terminal& streams, std::string_view text,
                            std::string_view detail) {
  streams.out.flush();
  print_error(how, streams, "Error: ", text);
  if (!how.as_etcdctl() && !detail.empty())
    print_error(how, streams, "No connection: ", detail);
  if (!how.as_etcdctl() && errc_of(text) == errc::no_space)
    streams.err
      << "The store or a prefix is full. 'troupectl status' says which, and what to do.\n";
}

bool is_among(std::string_view text, std::string_view choices) {
  std::istringstream words{std::string{choices}};
  return std::any_of(std::istream_iterator<std::string>(words), {},
                     [&](const std::string& one) { return boost::iequals(text, one); });
}

/// What etcdctl leaves to the commands, which say no more than that the value is bad.
void refuse_unknown_choices(const flag_values& flags) {
  for (const auto* one : flags.known()) {
    const auto& text = flags.text(one->name);
    if (!one->choices.empty() && !text.empty() && !is_among(text, one->choices))
      throw command_failed(exit_bad_feature,
                           "bad value " + go::quote(text) + " for --" + std::string{one->name}
                             + ", expecting one of: " + std::string{one->choices});
  }
}

int run_found(const invocation& how, const resolved& chosen, terminal streams) {
  const bool native = !how.as_etcdctl();
  const auto* found = chosen.found;
  const bool takes_times = native && !how.as_etcdutl();
  auto parsed = parse_arguments(chosen.rest, flags_of(found, how.program), takes_times);
  if (native && parsed.flags.boolean("version")) {
    found = find_command("version");
  } else if (chosen.help_wanted || found == nullptr || found->run == nullptr
             || parsed.flags.boolean("help")
             || (native && asks_for_help(*found, parsed.positional))) {
    print_help(how, found, streams.out);
    return exit_success;
  }
  if (native)
    refuse_unknown_choices(parsed.flags);
  context it(how, std::move(parsed), streams);
  if (takes_times)
    resolve_times(it, found->path == "watch" || found->path == "make-mirror");
  return found->run(it);
}

/// `found`: the command whose flag is wrong; null for the program itself.
void print_flag_error(const invocation& how, const command* found, const flag_error& error,
                      const terminal& streams) {
  print_error(how, streams, "Error: ", error.what());
  if (how.as_etcdctl()) {
    print_help(how, found, streams.out);
    streams.err << '\n';
    return;
  }
  auto known = flags_of(found, how.program);
  known.push_back(&help_flag);
  streams.err << suggestion(error.what(), known) << "Run '" << how.program
              << (found == nullptr ? "" : " " + std::string{found->path})
              << " --help' for usage.\n";
}

} // namespace

std::vector<const flag*> flags_of(const command* one, std::string_view program) {
  std::vector<const flag*> result;
  auto add = [&](std::span<const flag> flags) {
    for (const auto& each : flags)
      if (!each.added || program != "etcdctl")
        result.push_back(&each);
  };
  if (one != nullptr) {
    add(one->flags);
    if (const auto* group = find_command(group_of(one->path)))
      add(group->flags);
  }
  add(global_flags_of(program));
  return result;
}

resolved resolve(const invocation& how) {
  resolved result{nullptr, how.arguments};
  for (;;) {
    auto known = flags_of(result.found, how.program);
    known.push_back(&help_flag);
    auto at = first_word(result.rest, known);
    if (at == std::string::npos)
      return result;
    const auto word = result.rest.begin() + static_cast<std::ptrdiff_t>(at);
    if (*word == "help" && (result.found == nullptr || result.found->run == nullptr)) {
      result.help_wanted = true;
      result.rest.erase(word);
      continue;
    }
    auto path = result.found == nullptr ? std::string_view{} : result.found->path;
    const auto* next = choose(commands_below(path, how.program), *word);
    // A word that a group does not know makes etcdctl show its help.
    bool in_group = result.found != nullptr && result.found->run == nullptr && !how.as_etcdctl();
    if (next == nullptr && (result.found == nullptr || in_group)) {
      // A misspelt flag takes the command's name as its value, so it is the error to report.
      if (!how.as_etcdctl())
        parse_arguments({result.rest.begin(), word}, flags_of(result.found, how.program));
      refuse_unknown(how, path, *word);
    }
    if (next == nullptr)
      return result;
    result.found = next;
    result.rest.erase(word);
  }
}

int run(const invocation& how, terminal streams) {
  if (auto api = unsupported_api(); !api.empty() && !how.as_etcdutl()) {
    print_error(how, streams, "unsupported API version ", api);
    return exit_error;
  }
  resolved chosen;
  try {
    chosen = resolve(how);
    return run_found(how, chosen, streams);
  } catch (const flag_error& error) {
    print_flag_error(how, chosen.found, error, streams);
    return failure_of(chosen.found, exit_error);
  } catch (const command_failed& error) {
    streams.out.flush();
    if (*error.what() != 0)
      print_connection_error(how, streams, error.what(), error.detail);
    return failure_of(chosen.found, error.code);
  } catch (const call_failed& error) {
    print_connection_error(how, streams, error.what(), error.detail);
    return failure_of(chosen.found, exit_error);
  }
}

} // namespace troupe::ctl
