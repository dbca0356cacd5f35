#pragma once

#include "apps/troupectl/command_line/flags.hpp"
#include "apps/troupectl/command_line/run.hpp"
#include "apps/troupectl/connection/client.hpp"
#include "apps/troupectl/text/printer.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::ctl {

/// What a command works with. The connection and the format are read from the global flags (and
/// their environment) when first asked for: mistakes in the command's own arguments come first.
class context {
public:
  context(const invocation& how, parsed_arguments parsed, terminal streams);

  const invocation& how;
  const std::vector<std::string> arguments; // what is neither command nor flag
  std::istream& in;
  std::ostream& out;
  std::ostream& err;
  const bool in_is_terminal, out_is_terminal, err_is_terminal;

  const flag_values& flags() const {
    return flags_;
  }

  void set_flag(const flag& which, std::string text) {
    flags_.set(which, std::move(text));
  }

  /// To the endpoints of --endpoints. @throws command_failed
  ctl::client& client();

  /// The same to others. @throws command_failed
  std::unique_ptr<ctl::client> client_of(std::vector<std::string> endpoints);

  /// What the global flags say about the connection. The first call reads the TLS files and may
  /// prompt for a password. @throws command_failed
  const client_options& connection();

  /// For a command that writes stored values back: leaves the size of requests to the server,
  /// unless --max-request-bytes is set. Must precede the first client.
  void allow_large_requests();

  /// @throws command_failed if there is no such format
  printer& display();

  /// display() with --print-value-only.
  printer& display_values_only();

  /// For what changes something: `show` displays its answer. Refuses a format that has no form for
  /// it before anything is sent; etcdctl finds out afterwards. @throws command_failed
  void try_display(const std::function<void(printer&)>& show);

  bool simple();

  /// Of the commands beyond etcdctl: whether they write JSON, an object per line, or their simple
  /// form. @throws command_failed for any other format
  bool json_lines();

  /// How JSON shows bytes.
  bytes_form form();

  /// `bytes` in one line of simple output: \x.. with --hex, else with all escaped that is no
  /// visible text.
  std::string shown(std::string_view bytes);

  /// Text that came from elsewhere, made safe if `out` or `err` is a terminal of ours.
  std::string for_out(std::string_view text) const;
  std::string for_err(std::string_view text) const;

  /// Returns the text of a failure, followed by the cause of a missing connection unless the
  /// program is invoked as etcdctl.
  template <class Failure>
  std::string with_cause(const Failure& failure) const {
    const bool has_cause = !how.as_etcdctl() && !failure.detail.empty();
    return failure.what() + (has_cause ? ": " + failure.detail : "");
  }

  /// Refuses more than `most` arguments, with what would be right; etcdctl drops them.
  /// @throws command_failed
  void refuse_surplus(std::size_t most, std::string_view hint) const;

  /// To be called now and then by who writes a lot. @throws command_failed if that is in vain
  void check_output();

private:
  void read_settings();

  flag_values flags_;
  std::optional<client_options> connection_;
  bool has_credentials_ = false;
  std::unique_ptr<ctl::client> client_;
  std::unique_ptr<printer> printer_;
  print_options printing_;
};

/// A row of the command table. Parsing, help, completion and exit codes are derived from it. A
/// group is the first word of its commands' paths, and its flags are theirs too.
struct command {
  std::string_view path;  // "get", "lease grant"
  std::string_view usage; // behind the path: "[options] <key> [range_end]"
  std::string_view brief; // one line
  /// Returns the exit code; throws command_failed and call_failed. Null: a group, which shows its
  /// help.
  int (*run)(context&) = nullptr;
  std::span<const flag> flags = {};
  std::string_view examples = {};    // one per line, without the program's name
  std::string_view description = {}; // more about it
  std::string_view alias = {};       // another last word of the path
  bool added = false;                // beyond etcdctl: unknown when called as that
  int failure = 0;                   // the code of every failure, where 1 says something else
};

/// The commands of all folders. A group comes before its commands.
std::span<const command> commands(std::string_view program = {});

/// The flags that every command of the program with this name takes.
std::span<const flag> global_flags_of(std::string_view program);

/// Those below `path` ("": of the first level) by one word.
std::vector<const command*> commands_below(std::string_view path, std::string_view program = {});

const command* find_command(std::string_view path);

/// The last word of its path.
std::string_view name_of(const command& one);

} // namespace troupe::ctl
