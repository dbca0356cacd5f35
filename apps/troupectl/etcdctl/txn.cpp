#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/dialog.hpp"

#include <istream>
#include <ostream>

namespace troupe::ctl {

const std::vector<flag> txn_flags{
  {"interactive", flag_kind::boolean, "false",
   "Prompt for the compares, success requests and failure requests", 'i'},
};

namespace {

constexpr const char* expected_compare =
  R"(expecting a condition like value("greeting") = "hello": key and value in double quotes, )"
  R"(blanks around = != < or >, before the key one of ver, create, mod, value and lease)";
constexpr const char* expected_operation =
  R"(expecting put, get or del as on the command line: put greeting "good day")";
constexpr const char* expected_end =
  "the input ended too early: an empty line ends each of the three parts, conditions, success "
  "requests and failure requests";

/// Lines up to an empty one, each given to `take`. Whoever is refused reads what is `expected`.
template <class Take>
void read_part(context& it, bounded_input& in, std::string_view prompt, const std::string& expected,
               Take take) {
  if (it.flags().boolean("interactive"))
    it.out << prompt << std::endl;
  for (;;) {
    auto line = read_trimmed_line(in);
    if (!line)
      throw command_failed(exit_invalid_input, it.how.as_etcdctl() ? "EOF" : expected_end);
    if (line->empty())
      return;
    try {
      take(*line);
    } catch (const command_failed& error) {
      if (it.how.as_etcdctl())
        throw;
      throw command_failed(error.code, error.what() + ("\n" + expected));
    }
  }
}

} // namespace

int txn(context& it) {
  require_usage(it.arguments.empty(), "txn command does not accept argument");
  it.try_display([](printer& to) { to.txn({}); });
  auto& client = it.client();
  pb::TxnRequest request;
  bounded_input in{it.in, it.flags().integer("max-request-bytes")};
  bool strict = !it.how.as_etcdctl();
  read_part(it, in, "compares:", expected_compare,
            [&](const std::string& line) { *request.add_compare() = parse_compare(line, strict); });
  read_part(it, in, "success requests (get, put, del):", expected_operation,
            [&](const auto& line) { *request.add_success() = parse_operation(line, strict); });
  read_part(it, in, "failure requests (get, put, del):", expected_operation,
            [&](const auto& line) { *request.add_failure() = parse_operation(line, strict); });
  if (std::string rest; strict && !it.in_is_terminal && (it.in >> std::ws).good()
                        && (in.read_until(rest) || !rest.empty()))
    throw command_failed(exit_invalid_input,
                         "unexpected text after the failure requests: " + it.shown(rest)
                           + "\neach empty line ends a part, so put only one between two parts");
  it.display().txn(client.call(request, client::no_timeout));
  return exit_success;
}

} // namespace troupe::ctl
