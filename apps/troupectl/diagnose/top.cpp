#include "actors/runtime/load/load_report.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/diagnose/commands.hpp"
#include "apps/troupectl/text/go_json.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/safe_text.hpp"
#include "apps/troupectl/text/size_text.hpp"
#include "messages/proto/diagnostics.pb.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <optional>
#include <ostream>
#include <string>
#include <sys/ioctl.h>
#include <thread>
#include <unistd.h>

namespace troupe::ctl {

namespace {

const std::vector<flag> top_flags{
  {"interval", flag_kind::duration, "2s", "Time between updates"},
  {"limit", flag_kind::integer, "5",
   "Maximum number of rows per table; if not set, updates use as many as fit the terminal"},
  {"once", flag_kind::boolean, "false", "Print one report and exit"},
  {"sort", flag_kind::text, "share",
   "Sort by calls, bytes, scanned or events, or by the largest share of any of them", 0,
   "share calls bytes scanned events"},
};

/// Returns the index in `load_figures` that --sort names; nothing for the server's order.
std::optional<std::size_t> top_sort_measure(const std::string& name) {
  constexpr std::array names{"calls", "bytes", "scanned", "events"};
  for (std::size_t i = 0; i < names.size(); ++i)
    if (name == names[i])
      return i;
  return std::nullopt;
}

troupepb::ClusterLoad fetch_cluster_load(client& from, std::optional<std::size_t> measure) {
  troupepb::ClusterLoad result;
  try {
    from.call(rpc_method::diagnostics_load, troupepb::ClusterLoadRequest{}, result,
              from.options().command_timeout);
  } catch (const call_failed& error) {
    if (static_cast<grpc_code>(error.status) == grpc_code::unimplemented)
      throw command_failed(
        exit_bad_feature,
        "this endpoint does not record its load: it is etcd or an older release of Troupe");
    if (error.status == status_permission_denied)
      throw command_failed(exit_error, error.message + ": top needs the root role");
    throw;
  }
  if (measure)
    for (auto* table : metrics::tables_of(*result.mutable_load()))
      std::sort(table->begin(), table->end(), [&](const auto& a, const auto& b) {
        return metrics::figures_of(a)[*measure] > metrics::figures_of(b)[*measure];
      });
  return result;
}

std::int64_t top_rows(const context& it, bool redraws) {
  constexpr int tables = 5;
  constexpr int other_lines = (2 * tables) + 4;
  winsize size{};
  if (!redraws || it.flags().given("limit") || ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0
      || size.ws_row == 0)
    return it.flags().integer("limit");
  return std::max((size.ws_row - other_lines) / tables, 1);
}

void print_load_summary(std::ostream& out, const troupepb::ClusterLoad& cluster) {
  const auto joined = [](const auto& names) {
    return safe_line(fmt::format("{}", fmt::join(names, ", ")));
  };
  const auto& load = cluster.load();
  const auto& total = load.total();
  out << fmt::format("Last {} s on {}{}\n{} calls, {}, {} keys scanned, {} watch events\n",
                     load.period_ms() / 1000, joined(cluster.members()),
                     load.sampled() ? ", estimated from a sample" : "", total.calls(),
                     size_text(total.bytes()), total.keys_scanned(), total.watch_events());
  if (!cluster.missing().empty())
    out << "Not included (down or an older release): " << joined(cluster.missing()) << '\n';
}

/// @param label returns the text for the name of an entry.
void print_load_table(std::ostream& out, std::string_view title, const metrics::load_table& table,
                      std::int64_t rows, const auto& label) {
  constexpr std::string_view layout = "{:>10} {:>9} {:>13} {:>13}  {}\n";
  out << '\n' << fmt::format(layout, "CALLS", "BYTES", "KEYS SCANNED", "WATCH EVENTS", title);
  for (int i = 0; i < table.size() && i < rows; ++i) {
    const auto& entry = table[i];
    out << fmt::format(layout, entry.calls(), size_text(entry.bytes()), entry.keys_scanned(),
                       entry.watch_events(), label(entry.name()));
  }
}

void print_slowest_requests(context& it, const troupepb::LoadReport& load, std::int64_t rows) {
  it.out << "\n  DURATION  RESPONSE   AGE  SLOWEST REQUESTS\n";
  for (int i = 0; i < load.slowest_size() && i < rows; ++i) {
    const auto& call = load.slowest(i);
    it.out << fmt::format("{:>7.1f} ms {:>9} {:>3} s  {}{} from {}{} on {}\n",
                          static_cast<double>(call.duration_us()) / 1000,
                          size_text(call.response_bytes()), call.age_ms() / 1000,
                          safe_line(call.method()),
                          call.key().empty() ? "" : ' ' + it.shown(call.key()),
                          call.user().empty() ? "" : safe_line(call.user()) + '@',
                          safe_line(call.connection()), safe_line(call.member()));
  }
}

void print_cluster_load(context& it, const troupepb::ClusterLoad& cluster, bool redraws) {
  const auto rows = top_rows(it, redraws);
  const auto& load = cluster.load();
  if (redraws)
    it.out << "\x1b[H\x1b[J";
  print_load_summary(it.out, cluster);
  print_load_table(it.out, "CLIENT", load.clients(), rows, safe_line);
  print_load_table(it.out, "CONNECTION", load.connections(), rows, safe_line);
  print_load_table(it.out, "USER", load.users(), rows, [](const std::string& name) {
    return name.empty() ? "(anonymous)" : safe_line(name);
  });
  print_load_table(it.out, "KEY PREFIX", load.prefixes(), rows, [&](const std::string& name) {
    return name.empty() ? "(no key)" : it.shown(name);
  });
  print_slowest_requests(it, load, rows);
}

int show_top(context& it) {
  it.refuse_surplus(0, "top takes no arguments");
  const auto measure = top_sort_measure(it.flags().text("sort"));
  const auto interval = it.flags().duration("interval");
  require_usage(it.flags().integer("limit") >= 1, "--limit must be at least 1");
  require_usage(interval >= std::chrono::milliseconds{100}, "--interval must be at least 100ms");
  const bool json = it.json_lines();
  const bool once = it.flags().boolean("once");
  const auto update = [&] {
    const auto cluster = fetch_cluster_load(it.client(), measure);
    if (json)
      it.out << go::json(cluster, it.form()) << '\n';
    else
      print_cluster_load(it, cluster, it.out_is_terminal && !once);
    it.out.flush();
    it.check_output();
  };
  update();
  if (once)
    return exit_success;
  for (;;) {
    std::this_thread::sleep_for(interval);
    it.out << (json ? "" : "\n");
    try {
      update();
    } catch (const call_failed& error) {
      it.err << "Failed to update, retrying: " << it.for_err(it.with_cause(error)) << '\n';
    }
  }
}

} // namespace

command top_command() {
  return {
    "top",
    "[options]",
    "Shows the last minute's load by client, user and key prefix",
    show_top,
    top_flags,
    "top\n"
    "top --once --sort=scanned --limit=10\n"
    "top --once -o json",
    "Covers all members, and updates until it is interrupted. With authentication, it needs the\n"
    "root role. JSON has one report per line, and ignores --limit."};
}

} // namespace troupe::ctl
